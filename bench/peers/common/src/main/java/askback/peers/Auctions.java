package askback.peers;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Nexmark's events, played again and again from a recording that the Go side has written: Recording.WriteTo in bench/nexmark, whose Player this
 * is, in Java. Texts are read as Latin-1, so that a string takes a byte a character.
 */
public final class Auctions {
    /** One of the three is there. */
    public static final class Event {
        public Person person;
        public Auction auction;
        public Bid bid;
        public long time; // milliseconds since 1970, as all times are
    }

    public static final class Person {
        public long id;
        public String name;
        public String email;
        public String creditCard;
        public String city;
        public String state;
        public long time;
        public String extra;
    }

    public static final class Auction {
        public long id;
        public String item;
        public String description;
        public long initialBid;
        public long reserve;
        public long time;
        public long expires;
        public long seller;
        public long category;
        public String extra;
    }

    public static final class Bid {
        public long auction;
        public long bidder;
        public long price;
        public String channel;
        public String url;
        public long time;
        public String extra;
    }

    private static final int EPOCH = 50; // events, of which one is a person and three are auctions

    private static final int PERSON = 0;
    private static final int AUCTION = 1;
    private static final String[] FIELDS = {"ntttttnt", "nttnnnnnnt", "nnnttnt"}; // by kind: numbers and texts as they are written
    private static final int NUMBERS = 7; // of an event, at most
    private static final int TEXTS = 6;

    // The recording is in arrays, dense as on the Go side. The collector scatters objects among their texts, and then
    // the cache misses of playing an event cost more than some queries.
    private final byte[] kinds;
    private final long[] numbers;
    private final String[] texts;
    private final long base;
    private final long delayNanos;

    public Auctions(String file) throws IOException {
        if (file.isEmpty()) {
            throw new IllegalArgumentException("nexmark needs --input FILE, a recording");
        }
        try (DataInputStream in = new DataInputStream(new BufferedInputStream(Files.newInputStream(Path.of(file)), 1 << 16))) {
            kinds = new byte[(int) in.readLong()];
            numbers = new long[kinds.length * NUMBERS];
            texts = new String[kinds.length * TEXTS];
            base = in.readLong();
            delayNanos = in.readLong();
            for (int i = 0; i < kinds.length; i++) {
                read(in, i);
            }
        }
    }

    private void read(DataInputStream in, int i) throws IOException {
        kinds[i] = in.readByte();
        int n = i * NUMBERS;
        int t = i * TEXTS;
        for (char field : FIELDS[kinds[i]].toCharArray()) {
            if (field == 'n') {
                numbers[n++] = in.readLong();
            } else {
                texts[t++] = new String(in.readNBytes(in.readInt()), StandardCharsets.ISO_8859_1);
            }
        }
    }

    /** Returns the i-th event, from 0 on, that one of several sources emits: each has whole epochs in turn. */
    public Event event(long i, int source, int sources) {
        return at((i / EPOCH * sources + source) * EPOCH + i % EPOCH);
    }

    private Event at(long place) {
        int i = (int) (place % kinds.length);
        long people = (place - i) / EPOCH; // of the rounds before
        Event e = new Event();
        e.time = base + (kinds.length + place) * delayNanos / 1_000_000;
        switch (kinds[i]) {
            case PERSON -> e.person = person(i * NUMBERS, i * TEXTS, people, e.time);
            case AUCTION -> e.auction = auction(i * NUMBERS, i * TEXTS, people, e.time);
            default -> e.bid = bid(i * NUMBERS, i * TEXTS, people, e.time);
        }
        return e;
    }

    private Person person(int n, int t, long people, long time) {
        Person p = new Person();
        p.id = numbers[n] + people;
        p.name = texts[t];
        p.email = texts[t + 1];
        p.creditCard = texts[t + 2];
        p.city = texts[t + 3];
        p.state = texts[t + 4];
        p.time = time;
        p.extra = texts[t + 5];
        return p;
    }

    private Auction auction(int n, int t, long people, long time) {
        Auction a = new Auction();
        a.id = numbers[n] + 3 * people;
        a.item = texts[t];
        a.description = texts[t + 1];
        a.initialBid = numbers[n + 1];
        a.reserve = numbers[n + 2];
        a.time = time;
        a.expires = numbers[n + 4] + time - numbers[n + 3];
        a.seller = numbers[n + 5] + people;
        a.category = numbers[n + 6];
        a.extra = texts[t + 2];
        return a;
    }

    private Bid bid(int n, int t, long people, long time) {
        Bid b = new Bid();
        b.auction = numbers[n] + 3 * people;
        b.bidder = numbers[n + 1] + people;
        b.price = numbers[n + 2];
        b.channel = texts[t];
        b.url = texts[t + 1];
        b.time = time;
        b.extra = texts[t + 2];
        return b;
    }
}

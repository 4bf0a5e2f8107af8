CREATE TABLE w (id int PRIMARY KEY, n int, f float8[], d numeric(8,2)[], ts timestamptz[], big int8[], by bytea[], j jsonb, ja jsonb[], bo bool[], sm int2[], da date[], num numeric, price numeric(6,2) default 12.34, day date default '2020-01-01', r float8 default 1);
ALTER TABLE w ALTER f SET STORAGE EXTERNAL, ALTER d SET STORAGE EXTERNAL, ALTER ts SET STORAGE EXTERNAL, ALTER big SET STORAGE EXTERNAL, ALTER by SET STORAGE EXTERNAL, ALTER j SET STORAGE EXTERNAL, ALTER ja SET STORAGE EXTERNAL, ALTER bo SET STORAGE EXTERNAL, ALTER sm SET STORAGE EXTERNAL, ALTER da SET STORAGE EXTERNAL;
insert into w(id) values (1),(2);
-- After the snapshot:
insert into w values (3,0,array_fill(1.5::float8,'{600}'),array_fill(1.5,'{600}'),array_fill('2020-01-01'::timestamptz,'{600}'),array_fill(1::int8,'{600}'),array_fill('a'::bytea,'{600}'),to_jsonb(repeat('j',3000)),array_fill('1'::jsonb,'{600}'),array_fill(true,'{3000}'),array_fill(1::int2,'{2000}'),array_fill('2020-01-01'::date,'{900}'),1,null,null,null);
update w set n=1 where id=3;

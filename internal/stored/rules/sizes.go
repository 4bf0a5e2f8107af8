package rules

// OwnSizeLimits reports whether each source and format has its own limit for a record, and no setting counts. Up to
// release 0.2 the defaults were 512 KiB for a line or a row of CSV, 1 MiB for a record of a file, 4 MiB for JSON and
// 16 MiB for Avro and Protobuf. A quote in CSV that was open after 512 KiB was a stray one.
func (r Rules) OwnSizeLimits() bool { return r.upTo(Sixth) }

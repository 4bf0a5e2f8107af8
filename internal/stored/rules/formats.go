package rules

// ParquetTagsGiveUnits reports whether a field's tag gives the unit of a bare integer in Parquet, also if the file's
// Arrow schema has another. So it was up to release 0.3.
func (r Rules) ParquetTagsGiveUnits() bool { return r.upTo(Seventh) }

// CSVHintsAtLongRows reports whether the error of a row with too many cells names format.LongRows. Dead letters have
// that text, and release 0.3 lacked the option.
func (r Rules) CSVHintsAtLongRows() bool { return !r.upTo(Seventh) }

package state

// A Disk describes keyed state that lives on disk, with a cache in memory. Package state/disk makes it.
type Disk struct {
	memory int64
}

// Memory returns how many bytes of memory the state of one task may take.
func (d *Disk) Memory() int64 { return d.memory }

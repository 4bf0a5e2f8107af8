package fsys

import (
	"io/fs"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/windows"
)

// InodeOf returns the file's index on its volume, which Windows tells only of an open file.
func InodeOf(path string, _ fs.FileInfo) Inode {
	f, err := os.Open(path)
	if err != nil {
		return Inode{}
	}
	defer f.Close()
	var s syscall.ByHandleFileInformation
	if syscall.GetFileInformationByHandle(syscall.Handle(f.Fd()), &s) != nil {
		return Inode{}
	}
	return Inode{uint64(s.VolumeSerialNumber), uint64(s.FileIndexHigh)<<32 | uint64(s.FileIndexLow)}
}

func HasName(fs.FileInfo) bool { return false }

// changeTime returns when a file or its attributes were last changed, in the system's units; 0 if that is unknown.
func changeTime(f *os.File) int64 {
	var info struct { // FILE_BASIC_INFO
		_       [3]int64
		changed int64
		_       [2]uint32
	}
	buf, size := (*byte)(unsafe.Pointer(&info)), uint32(unsafe.Sizeof(info))
	if windows.GetFileInformationByHandleEx(windows.Handle(f.Fd()), windows.FileBasicInfo, buf, size) != nil {
		return 0
	}
	return info.changed
}

// othersCanWrite does not know, so it assumes that they can.
func othersCanWrite(fs.FileInfo) bool { return true }

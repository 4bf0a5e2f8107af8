package task

func (l *loop) BadRows(int, error) {}

package reread

import "go.uber.org/zap"

// Logged returns a function for Open that logs each change of a file.
func Logged(log *zap.Logger, path string) func(error) {
	return func(err error) {
		if err != nil {
			log.Warn("a changed file cannot be used, so its earlier content stays in force",
				zap.String("file", path), zap.Error(err))
			return
		}
		log.Info("a changed file is in force", zap.String("file", path))
	}
}

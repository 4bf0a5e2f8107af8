package daemon

import (
	"cmp"
	"fmt"
	"io"
	"os"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"golang.org/x/term"

	"github.com/askback/askback/internal/base/terminal"
)

// NewLogger returns a logger that writes each line at once. The format "" is the settings' default.
func NewLogger(least, format string, to io.Writer) (*zap.Logger, error) {
	level, err := zapcore.ParseLevel(least)
	if err != nil || level > zapcore.ErrorLevel {
		return nil, fmt.Errorf("log-level %.40q: want debug, info, warn or error", least)
	}
	usual, clock := "json", "2006-01-02 15:04:05.000" // a file is read on another day
	if f, ok := to.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		usual, clock = "text", "15:04:05.000"
	}
	format = cmp.Or(format, usual)
	c := zap.NewProductionEncoderConfig()
	c.EncodeTime = zapcore.ISO8601TimeEncoder
	c.EncodeDuration = zapcore.StringDurationEncoder
	var encoder zapcore.Encoder
	switch format {
	case "json":
		encoder = zapcore.NewJSONEncoder(c)
	case "text":
		c.EncodeTime = zapcore.TimeEncoderOfLayout(clock)
		c.EncodeLevel = zapcore.LowercaseLevelEncoder
		c.ConsoleSeparator = "  "
		encoder = zapcore.NewConsoleEncoder(c)
	default:
		return nil, fmt.Errorf("log-format %.40q: want json or text", format)
	}
	return zap.New(zapcore.NewCore(encoder, zapcore.Lock(zapcore.AddSync(terminal.JSON(to))), level)), nil
}

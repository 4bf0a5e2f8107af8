//go:build unix

package files

import (
	"bufio"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

const (
	loggersPom = `<project><modelVersion>4.0.0</modelVersion><groupId>askback</groupId><artifactId>loggers</artifactId><version>1</version><dependencies>
<dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-core</artifactId><version>2.24.3</version></dependency>
<dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><version>1.5.18</version></dependency>
</dependencies></project>`

	// It logs the lines of its input, and answers an empty one.
	loggersProgram = `public class Writer {
	public static void main(String[] args) throws Exception {
		java.util.function.Consumer<String> log = args[0].equals("log4j2")
			? org.apache.logging.log4j.LogManager.getLogger("w")::info : org.slf4j.LoggerFactory.getLogger("w")::info;
		var in = new java.io.BufferedReader(new java.io.InputStreamReader(System.in));
		for (String line; (line = in.readLine()) != null; ) {
			if (line.isEmpty()) System.out.println("written"); else log.accept(line);
		}
	}
}`

	log4jConfig = `<Configuration><Appenders><RollingFile name="f" fileName="DIR/a.log" filePattern="DIR/%s"><PatternLayout pattern="%%m%%n"/>
<SizeBasedTriggeringPolicy size="5KB"/><DefaultRolloverStrategy %s/></RollingFile></Appenders>
<Loggers><Root level="info"><AppenderRef ref="f"/></Root></Loggers></Configuration>`

	logbackConfig = `<configuration><appender name="f" class="ch.qos.logback.core.rolling.RollingFileAppender"><file>DIR/a.log</file>
<rollingPolicy class="ch.qos.logback.core.rolling.%sRollingPolicy"><fileNamePattern>DIR/%s</fileNamePattern>%s</rollingPolicy>%s
<encoder><pattern>%%m%%n</pattern></encoder></appender><root level="info"><appender-ref ref="f"/></root></configuration>`
	logbackSize = `<maxFileSize>5KB</maxFileSize>`
)

// installLoggers builds the writer in the user's cache, unless it is there, and returns its class path.
func installLoggers(t *testing.T) string {
	for _, program := range []string{"java", "javac", "mvn"} {
		if _, err := exec.LookPath(program); err != nil {
			suite.Lacks(t, "log4j2 and logback need Java and Maven: install Debian's packages default-jdk-headless and maven")
		}
	}
	sum := sha256.Sum256([]byte(loggersPom + loggersProgram))
	dir := filepath.Join(must.Get(os.UserCacheDir()), "askback-test", fmt.Sprintf("loggers-%x", sum[:8]))
	if _, err := os.Stat(dir); err != nil {
		must.Do(t, os.MkdirAll(filepath.Dir(dir), 0o755))
		work := must.Get(os.MkdirTemp(filepath.Dir(dir), "new-"))
		defer os.RemoveAll(work)
		put(t, work, "pom.xml", loggersPom)
		put(t, work, "Writer.java", loggersProgram)
		for _, args := range [][]string{
			{"mvn", "--batch-mode", "--quiet", "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies", "-DoutputDirectory=libs"},
			{"javac", "-proc:none", "-cp", filepath.Join("libs", "*"), "Writer.java"},
		} {
			cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
			cmd.Dir = work
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%s: %v\n%s", args[0], err, out)
			}
		}
		if err := os.Rename(work, dir); !errors.Is(err, os.ErrExist) {
			must.Do(t, err)
		}
	}
	return filepath.Join(dir, "libs", "*") + string(os.PathListSeparator) + dir
}

// The real log4j2 and logback rotate a log while the job runs, after an abort, and during a stop.
func TestFollowJavaLoggers(t *testing.T) {
	suite.System(t)
	classes := installLoggers(t)
	for name, config := range map[string]string{
		"log4j2 renumbers downwards":  fmt.Sprintf(log4jConfig, "a-%i.log.gz", `max="14"`),
		"log4j2 in monthly folders":   fmt.Sprintf(log4jConfig, "$${date:yyyy-MM}/a-%i.log.zip", `max="14" fileIndex="min"`),
		"logback by size and time":    fmt.Sprintf(logbackConfig, "SizeAndTimeBased", "a.%d{yyyy-MM-dd}.%i.log.gz", logbackSize, ""),
		"logback with a fixed window": fmt.Sprintf(logbackConfig, "FixedWindow", "a.%i.log.zip", "<maxIndex>14</maxIndex>", `<triggeringPolicy class="ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy">`+logbackSize+"<checkIncrement>0</checkIncrement></triggeringPolicy>"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, library, file := newReportSite(t, "a.log"), strings.Fields(name)[0], filepath.Join(t.TempDir(), "config.xml")
			s.tasks = 3
			must.Do(t, os.WriteFile(file, []byte(strings.ReplaceAll(config, "DIR", s.dir)), 0o666))
			cmd := exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp", classes, "-D"+library+".configurationFile="+file, "Writer", library)
			cmd.Stderr = os.Stderr
			in, answers := must.Get(cmd.StdinPipe()), bufio.NewScanner(must.Get(cmd.StdoutPipe()))
			must.Do(t, cmd.Start())
			defer func() { must.Do(t, errors.Join(in.Close(), cmd.Wait())) }()
			write := func(lines int) {
				must.Get(io.WriteString(in, s.next(lines)+"\n"))
				if !answers.Scan() || answers.Text() != "written" {
					t.Fatalf("the writer says %q", answers.Text())
				}
			}
			write(50)
			s.start()
			for _, end := range []func(){s.abort, s.stop, s.abort} {
				s.reach()
				write(600)
				s.reach()
				end()
				write(600)
				s.start()
			}
			s.judge()
			if files := must.Get(filepath.Glob(s.path("*/a*"))); len(files)+len(must.Get(filepath.Glob(s.path("a*")))) < 10 {
				t.Error("the log was hardly rotated")
			}
			if warnings := s.warned(""); len(warnings) > 0 {
				t.Errorf("it warns: %q", warnings)
			}
		})
	}
}

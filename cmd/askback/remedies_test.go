package main

import (
	"errors"
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/local"
)

var (
	// A command line stands in quotes, or indented on a line of its own. It ends before the arguments of a program.
	commandLine = regexp.MustCompile(`(?m)(?:["` + "`" + `]|^ +|run )askback((?: [^\s"` + "`" + `|;()]+)+)`)
	flagWord    = regexp.MustCompile(`(?:^|[\s("])--([a-z][a-z0-9-]*[a-z0-9])`)
	// A Go name is qualified, has several capitals, or is called.
	qualifiedName = regexp.MustCompile(`(?:^|[^\w./%$-])([A-Za-z]\w*)\.([A-Z]\w*)(?:\.([A-Z]\w*))?`)
	bareName      = regexp.MustCompile(`(?:^|[\s(])([A-Z][a-z]+(?:[A-Z][a-z]+)+\b|[A-Z][a-z]+\()`)
)

// foreign are the flags and names of other programs that texts mention.
var foreign = []string{
	"server-side", "nkey", "JetStream", "GobEncode", "SignedHeaders", // kubectl, NATS, Go, Google's storage
	"IdempotentWrite", "DescribeConfigs", "ExtractNewRecordState", // Kafka, Debezium
	"MicroTimestamp", "NanoTimestamp", "MicroTime", "NanoTime", "MicroDuration",
}

// repeated is the one name of an earlier release in a text. The replay of that release's log must repeat the text.
const repeated = "Registry.BareBytes"

// ofCommands begin the paths of files whose errors only a command line prints.
var ofCommands = []string{
	"cli/", "cmd/", "internal/cluster/", "internal/sim/", "internal/web/", "internal/savepoint/schedule.go",
}

// A product is all that a text can name.
type product struct {
	commands []*cobra.Command           // of all programs
	cliFlags []string                   // of a topology program
	exported map[string]map[string]bool // the declaredNames of public packages, by the name of the package
	members  map[string]bool            // all these names without their packages, also without their types
	used     map[string]bool            // selectors in the code, for packages of others that are named as ours
}

// Every command, flag and Go name that an error, a warning or a help text names exists where its reader needs it.
// TestRebalanceFollowsItsRemedy, and followRemedies in internal/tests/results, go on to give the flags that refusals name.
func TestRemediesExist(t *testing.T) {
	files, texts := parseProduct(t)
	p := newProduct(files)
	for _, text := range texts {
		for _, problem := range p.problems(text) {
			t.Errorf("%s: %s, in %.60q", text.place, problem, text.text)
		}
	}

	// Nimbus or a worker refuses state, and the command that has asked for the move prints that.
	var remedies []string
	for _, text := range texts {
		if strings.HasPrefix(text.file.path, "internal/savepoint/") && strings.Contains(text.text, "-state") {
			remedies = append(remedies, flagsIn(text.text)...)
		}
	}
	slices.Sort(remedies)
	if remedies = slices.Compact(remedies); len(remedies) == 0 {
		t.Fatal("no refusal names a flag")
	}
	for _, c := range p.commands {
		has := func(flag string) bool { return c.Flag(flag) != nil }
		if !slices.ContainsFunc(remedies, has) && !(has("parallel") && has("server")) {
			continue
		}
		if lacks := slices.DeleteFunc(slices.Clone(remedies), has); len(lacks) > 0 {
			t.Errorf("%s moves state, and lacks flags that refusals name: %q", c.CommandPath(), lacks)
		}
	}

	for _, wrong := range []struct{ file, text string }{
		{"stream/window.go", `see "askback descibe"`},
		{"stream/window.go", `run "askback kill NAME --workers 2"`},
		{"stream/window.go", "give --drop-all"},
		{"cli/run.go", "give --every"},
		{"stream/window.go", "give --state-dir"},
		{"cmd/askback/rebalance.go", "give --dry-run"},
		{"stream/window.go", "use bolt.Convert"},
		{"stream/window.go", "set SinkConfig.Risk"},
		{"stream/window.go", "declare AllowHoles"},
	} {
		file := files[slices.IndexFunc(files, func(f sourceFile) bool { return f.path == wrong.file })]
		if len(p.problems(sourceText{file: file, text: wrong.text, inError: true})) == 0 {
			t.Errorf("%s in %s goes unnoticed", wrong.text, wrong.file)
		}
	}
}

func newProduct(files []sourceFile) *product {
	p := &product{exported: map[string]map[string]bool{}, members: map[string]bool{}, used: map[string]bool{}}
	p.commands = []*cobra.Command{root(), daemon.NimbusCommand(), daemon.SupervisorCommand()}
	p.commands[0].InitDefaultHelpCmd()
	p.commands[0].InitDefaultCompletionCmd()
	for i := 0; i < len(p.commands); i++ {
		p.commands[i].InitDefaultHelpFlag()
		p.commands[i].InitDefaultVersionFlag()
		p.commands = append(p.commands, p.commands[i].Commands()...)
	}
	p.cliFlags = []string{"help"}
	for _, f := range files {
		if f.dir == "cli" {
			p.cliFlags = append(p.cliFlags, declaredFlags(f.syntax)...)
		}
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			p.used[selected(n)] = true
			return true
		})
		if name := f.syntax.Name.Name; f.public() {
			if p.exported[name] == nil {
				p.exported[name] = map[string]bool{}
			}
			for _, declared := range declaredNames(f.syntax) {
				p.exported[name][declared] = true
				p.members[declared] = true
				p.members[strings.TrimPrefix(path.Ext(declared), ".")] = true
			}
		}
	}
	return p
}

// problems returns what a text names in vain.
func (p *product) problems(s sourceText) (all []string) {
	for _, line := range commandLine.FindAllStringSubmatch(s.text, -1) {
		all = append(all, p.lineProblems(line[1])...)
	}
	for _, flag := range flagsIn(commandLine.ReplaceAllString(s.text, " ")) {
		if !p.hasFlag(s, flag) && !slices.Contains(foreign, flag) {
			all = append(all, "no command that prints this has --"+flag)
		}
	}
	if option := p.unnamedOption(s); option != "" {
		all = append(all, "a program that calls Run is not told of askback."+option)
	}
	for _, m := range qualifiedName.FindAllStringSubmatch(s.text, -1) {
		if !p.hasName(m[1], m[2], m[3]) && m[1]+"."+m[2] != repeated {
			all = append(all, "no public package has "+m[1]+"."+m[2]+" "+m[3])
		}
	}
	for _, m := range bareName.FindAllStringSubmatch(s.text, -1) {
		if name := strings.TrimSuffix(m[1], "("); !p.members[name] && !slices.Contains(foreign, name) {
			all = append(all, "no public package has "+name)
		}
	}
	return all
}

func flagsIn(text string) (names []string) {
	for _, m := range flagWord.FindAllStringSubmatch(text, -1) {
		names = append(names, m[1])
	}
	return names
}

// lineProblems checks what follows "askback" on a command line.
func (p *product) lineProblems(line string) (all []string) {
	line, _, _ = strings.Cut(line, " -- ")
	c := p.commands[0]
	for word := range strings.FieldsSeq(line) {
		word = strings.TrimRight(word, ".,:")
		i := slices.IndexFunc(c.Commands(), func(sub *cobra.Command) bool { return sub.Name() == word })
		if i >= 0 {
			c = c.Commands()[i]
			continue
		}
		if !c.HasSubCommands() || strings.HasPrefix(word, "-") {
			break
		}
		if !token.IsIdentifier(strings.ReplaceAll(word, "-", "_")) || token.IsExported(word) {
			return nil // a placeholder stands for the command
		}
		return []string{c.CommandPath() + " has no command " + word}
	}
	for _, flag := range flagsIn(line) {
		if c.Flag(flag) == nil {
			all = append(all, c.CommandPath()+" has no --"+flag)
		}
	}
	return all
}

// hasFlag reports whether the commands that print a text have a flag. Package cli speaks of its own flags, and so do
// the errors in a file that declares commands, unless they speak of a local run. Other texts are in several programs.
func (p *product) hasFlag(s sourceText, flag string) bool {
	if s.file.dir == "cli" {
		return slices.Contains(p.cliFlags, flag)
	}
	has := func(c *cobra.Command) bool { return c.Flag(flag) != nil }
	own := declaredCommands(s.file.syntax)
	if !s.inError || len(own) == 0 || slices.Contains(own, "…") || strings.Contains(s.text, "local run") {
		return slices.Contains(p.cliFlags, flag) || slices.ContainsFunc(p.commands, has)
	}
	return slices.Contains(declaredFlags(s.file.syntax), flag) ||
		slices.ContainsFunc(p.commands, func(c *cobra.Command) bool { return slices.Contains(own, c.Name()) && has(c) })
}

// unnamedOption returns an option that a text of the library names only by its flag, also in the error of askback.Run.
func (p *product) unnamedOption(s sourceText) string {
	holds := func(prefix string) bool { return strings.HasPrefix(s.file.path, prefix) }
	if !s.inError || slices.ContainsFunc(ofCommands, holds) {
		return ""
	}
	inGo := new(local.Config).InGo(errors.New(s.text)).Error()
	for _, flag := range flagsIn(commandLine.ReplaceAllString(inGo, " ")) {
		for name := range p.exported["askback"] {
			if strings.EqualFold(name, "With"+strings.ReplaceAll(flag, "-", "")) && !strings.Contains(inGo, name) {
				return name
			}
		}
	}
	return ""
}

// hasName reports whether package.Name, package.Type.Member or Type.Member exists. What begins with neither a package
// nor a type of the product is not judged.
func (p *product) hasName(first, second, third string) bool {
	hasMember := func(names map[string]bool, of, member string) bool {
		return names[of+"."+member] || names[of+"."] && p.members[member]
	}
	if names, isPackage := p.exported[first]; isPackage {
		if !names[second] {
			return p.used[first+"."+second]
		}
		return third == "" || hasMember(names, second, third)
	}
	if token.IsExported(first) && p.members[first] {
		return hasMember(p.members, first, second)
	}
	return true
}

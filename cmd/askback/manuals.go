package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster/daemon"
)

func manualsCommand() *cobra.Command {
	return &cobra.Command{
		Use: "manuals DIR", Short: "Write manual pages and completions for shells", Args: exactly(1),
		Long: `Manuals writes the manual pages of askback, nimbus and supervisor, and their completions for bash, zsh and fish, to DIR/man/man1 and to
the directories where these shells look for them below /usr/local/share.`,
		Example: `  askback manuals /usr/local/share`,
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, program := range []*cobra.Command{root(), daemon.NimbusCommand(), daemon.SupervisorCommand()} {
				if err := writeManuals(program, args[0]); err != nil {
					return err
				}
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "manual pages and completions are in %s\n", args[0])
			return err
		},
	}
}

// writeManuals writes the files of one program.
func writeManuals(program *cobra.Command, dir string) error {
	name := program.Name()
	var bash, zsh, fish bytes.Buffer
	err := cmp.Or(program.GenBashCompletionV2(&bash, true), program.GenZshCompletion(&zsh), program.GenFishCompletion(&fish, true))
	for path, text := range map[string][]byte{
		"man/man1/" + name + ".1":                     []byte(manual(program)),
		"bash-completion/completions/" + name:         bash.Bytes(),
		"zsh/site-functions/_" + name:                 zsh.Bytes(),
		"fish/vendor_completions.d/" + name + ".fish": fish.Bytes(),
	} {
		path = filepath.Join(dir, path)
		if err := cmp.Or(err, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, text, 0o644)); err != nil {
			return fmt.Errorf("manuals of %s: %w", name, err)
		}
	}
	return nil
}

// manual returns the manual page of a program, with a section for each of its commands, in the language of man(7). The help texts are
// laid out for a terminal already, and stay as they are.
func manual(program *cobra.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, ".TH %s 1 \"\" \"Askback\" \"Askback\"\n.SH NAME\n%s \\- %s\n", strings.ToUpper(program.Name()), program.Name(), roff(program.Short))
	section := func(title, text string) {
		if text = strings.Trim(text, "\n"); text != "" {
			fmt.Fprintf(&b, "%s\n.nf\n%s\n.fi\n", title, roff(text))
		}
	}
	var describe func(c *cobra.Command)
	describe = func(c *cobra.Command) {
		section(".SH "+strings.ToUpper(roff(c.CommandPath())), c.UseLine()+"\n\n"+strings.TrimSpace(c.Long))
		section(".SS Flags", c.NonInheritedFlags().FlagUsagesWrapped(100))
		section(".SS Examples", c.Example)
		for _, below := range c.Commands() {
			if below.IsAvailableCommand() {
				describe(below)
			}
		}
	}
	describe(program)
	return b.String()
}

// roff escapes a text for man(7): backslashes, hyphens that are to be copied, and lines that look like a request.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`).Replace(text)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") || strings.HasPrefix(line, "'") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}

package metrics

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/askback/askback/internal/testkit/suite"
)

const deploy = "../../deploy"

// A ruleFile is what the tests read of a file of rules.
type ruleFile struct {
	Groups []struct {
		Rules []struct {
			Alert       string
			Expr        string
			Labels      map[string]string
			Annotations map[string]string
		}
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// unknown returns the metrics of a query that the code does not have.
func unknown(query string) (names []string) {
	for _, name := range regexp.MustCompile(`\baskback_\w+`).FindAllString(query, -1) {
		if !regexp.MustCompile("`" + strings.TrimSuffix(name, "_bucket") + "[`{]").MatchString(tables()) {
			names = append(names, name)
		}
	}
	return names
}

// Each alert has a severity, a text, a section in docs/operate.md and a case in alerts_test.yml, and uses metrics that exist.
func TestAlerts(t *testing.T) {
	var f ruleFile
	if err := yaml.Unmarshal([]byte(read(t, deploy+"/prometheus/alerts.yml")), &f); err != nil {
		t.Fatal(err)
	}
	guide, cases := read(t, "../../docs/operate.md"), read(t, deploy+"/prometheus/alerts_test.yml")
	var names []string
	for _, g := range f.Groups {
		for _, r := range g.Rules {
			names = append(names, r.Alert)
			if !slices.Contains([]string{"info", "warning", "critical"}, r.Labels["severity"]) || r.Annotations["summary"] == "" || r.Annotations["description"] == "" {
				t.Errorf("%s lacks a severity, a summary or a description", r.Alert)
			}
			if !strings.Contains(guide, "\n### "+r.Alert+"\n") {
				t.Errorf("docs/operate.md has no section %q", r.Alert)
			}
			if !strings.Contains(cases, r.Alert) {
				t.Errorf("alerts_test.yml does not have %s fire", r.Alert)
			}
			if bad := unknown(r.Expr); bad != nil {
				t.Errorf("%s uses %v, which no process has", r.Alert, bad)
			}
		}
	}
	if len(names) == 0 {
		t.Error("there are no alerts")
	}
	for _, section := range regexp.MustCompile(`(?m)^### (Askback\w+)$`).FindAllStringSubmatch(guide, -1) {
		if !slices.Contains(names, section[1]) {
			t.Errorf("docs/operate.md describes %s, which is no alert", section[1])
		}
	}
}

// queries returns the queries of the dashboard.
func queries(t *testing.T) (all []string) {
	t.Helper()
	var d struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
		Templating struct{ List []struct{ Definition string } }
	}
	if err := json.Unmarshal([]byte(read(t, deploy+"/grafana/askback.json")), &d); err != nil {
		t.Fatal(err)
	}
	for _, p := range d.Panels {
		for _, target := range p.Targets {
			all = append(all, target.Expr)
		}
	}
	for _, v := range d.Templating.List {
		if bad := unknown(v.Definition); bad != nil {
			t.Errorf("a variable uses %v, which no process has", bad)
		}
	}
	if len(all) == 0 {
		t.Error("the dashboard has no queries")
	}
	return all
}

// The dashboard uses metrics that exist.
func TestDashboard(t *testing.T) {
	for _, query := range queries(t) {
		if bad := unknown(query); bad != nil || !strings.Contains(query, "askback_") {
			t.Errorf("%s uses %v, which no process has", query, bad)
		}
	}
}

// Prometheus takes the configuration, the rules and the dashboard's queries, and each alert fires when it is to.
func TestPromtool(t *testing.T) {
	suite.System(t)
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		suite.Lacks(t, "there is no promtool to check the alert rules with: install the Debian package prometheus")
	}
	var rules strings.Builder
	rules.WriteString("groups:\n- name: dashboard\n  rules:\n")
	for i, query := range queries(t) {
		query = strings.NewReplacer("$__rate_interval", "1m", "$topology", ".*").Replace(query)
		fmt.Fprintf(&rules, "  - {record: 'query_%d', expr: '%s'}\n", i, query)
	}
	dashboard := filepath.Join(t.TempDir(), "dashboard.yml")
	if err := os.WriteFile(dashboard, []byte(rules.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"check", "config", deploy + "/prometheus/prometheus.yml"}, // and the rules that it names
		{"check", "rules", dashboard},
		{"test", "rules", deploy + "/prometheus/alerts_test.yml"},
		{"test", "rules", deploy + "/prometheus/alerts_pod_test.yml"},
	} {
		if out, err := exec.Command(promtool, args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

package lifebench

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/askback/askback/internal/inspect"
)

// lookUp looks up random keys, one after another, and checks each count against the output before and after.
func (a *askback) lookUp(m *Measurement) error {
	state := a.client.State(jobName)
	var took []time.Duration
	found := map[int]uint32{}
	for range 1 + a.Lookups {
		key := rand.IntN(m.Keys)
		text, least, began := strconv.Itoa(key), a.seen.count(key), time.Now()
		var count uint32
		for row, err := range inspect.Rows(a.seen.Ctx, state, inspect.Query{Step: keyedStep, Key: &text}) {
			if err == nil {
				err = json.Unmarshal(row.Value, &count)
			}
			if err != nil {
				return err
			}
		}
		took, found[key] = append(took, time.Since(began)), count
		if count < least {
			return fmt.Errorf("wrong result: key %d has the count %d, and the output had %d before", key, count, least)
		}
		if err := a.seen.Sleep(time.Millisecond); err != nil {
			return err
		}
	}
	if err := a.seen.CatchUp(0); err != nil {
		return err
	}
	for key, count := range found {
		if most := a.seen.count(key); count > most {
			return fmt.Errorf("wrong result: key %d has the count %d, and the output has only %d afterwards", key, count, most)
		}
	}
	took = took[1:] // the first one has also asked where the step runs
	slices.Sort(took)
	m.LookupP50, m.LookupP99 = ms(took[len(took)/2]), ms(took[len(took)*99/100])
	return nil
}

// Reads the calls of one key on each line of the standard input, and prints Porcupine's verdict on
// each: Ok, Illegal, or Unknown after a minute. The model is a register with compare-and-set.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

// The fields are those of Call in ../history.ts.
type call struct {
	Kind       string
	Expect     *string
	Value      string
	Start, End int64
}

func step(state, input, _ any) (bool, any) {
	given := input.(call)
	matches := given.Expect == nil || *given.Expect == state
	switch given.Kind {
	case "read":
		return given.Value == state, state
	case "conflict":
		return !matches, state
	case "stored":
		return matches, given.Value
	}
	// A write with an unknown outcome never ends, so it may also come after all other calls.
	if matches {
		return true, given.Value
	}
	return true, state
}

func main() {
	model := porcupine.Model{Init: func() any { return "" }, Step: step}
	for lines := json.NewDecoder(os.Stdin); lines.More(); {
		var calls []call
		if err := lines.Decode(&calls); err != nil {
			log.Fatal(err)
		}
		history := make([]porcupine.Operation, len(calls))
		for index, each := range calls {
			history[index] = porcupine.Operation{Input: each, Call: each.Start, Return: each.End}
		}
		fmt.Println(porcupine.CheckOperationsTimeout(model, history, time.Minute))
	}
}

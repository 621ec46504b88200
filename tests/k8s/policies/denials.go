// Reduces the controller's trace to one line for each denied packet. The report of a failed story quotes these lines.

package main

import (
	"fmt"
	"log"
	"strings"

	"github.com/go-logr/logr"
)

// denials is a logr.LogSink. The controller judges one packet at a time.
type denials struct {
	packet map[any]any
}

func (sink *denials) Info(_ int, _ string, pairs ...any) {
	values := map[any]any{}
	for i := 0; i+1 < len(pairs); i += 2 {
		values[pairs[i]] = pairs[i+1]
	}

	if values["packet"] != nil {
		sink.packet = values
	}
	if values["verdict"] == "drop" {
		header, _, _ := strings.Cut(fmt.Sprint(sink.packet["packet"]), "\n")
		_, addresses, _ := strings.Cut(header, " ")
		log.Println("denied", sink.packet["srcPod"], "->", sink.packet["dstPod"], addresses)
	}
}

func (sink *denials) Error(err error, message string, _ ...any) { log.Println(message, err) }
func (sink *denials) Enabled(level int) bool                    { return level == 2 }
func (sink *denials) Init(logr.RuntimeInfo)                     {}
func (sink *denials) WithName(string) logr.LogSink              { return sink }
func (sink *denials) WithValues(...any) logr.LogSink            { return sink }

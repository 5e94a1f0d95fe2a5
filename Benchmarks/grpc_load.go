// Sends prepared gRPC calls to one etcd node, as wrk with requests.lua sends HTTP requests, and prints the same result
// line. Built by measure/etcd.py; uses only the standard library.
//
// Usage: grpc_load URL FILE CONNECTIONS SECONDS once|again
//
// In FILE, a zero byte follows each call. A call consists of the method's path, optionally the line
// "Connection: close", an empty line, and the protobuf message.
package main

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Calls before this time do not count for the rate, since the connections are being opened.
const warmUp = 500 * time.Millisecond

type call struct {
	url              string
	body             []byte
	closesConnection bool
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func readCalls(url, file string) (calls []call) {
	for text := range bytes.SplitSeq(bytes.TrimSuffix(must(os.ReadFile(file)), []byte{0}), []byte{0}) {
		head, message, _ := bytes.Cut(text, []byte("\r\n\r\n"))
		path, header, _ := strings.Cut(string(head), "\r\n")
		// The prefix of a gRPC message: not compressed, and its length.
		prefix := binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message)))
		calls = append(calls, call{url + path, append(prefix, message...), header == "Connection: close"})
	}
	return calls
}

// newClient returns a client with a connection of its own. Like wrk, it uses X25519, resumes no TLS session and does
// not verify the certificate.
func newClient() *http.Client {
	config := &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}
	transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true, DisableCompression: true}
	return &http.Client{Transport: transport, Timeout: 10 * time.Second}
}

// send reports whether the call succeeded. gRPC answers errors with HTTP status 200, so only the trailer tells.
func send(client *http.Client, call call) (bool, error) {
	request := must(http.NewRequest("POST", call.url, bytes.NewReader(call.body)))
	request.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	request.Close = call.closesConnection
	response, err := client.Do(request)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return response.Trailer.Get("Grpc-Status") == "0", err
}

func main() {
	calls := readCalls(os.Args[1], os.Args[2])
	connections := must(strconv.Atoi(os.Args[3]))
	duration := time.Duration(must(strconv.Atoi(os.Args[4]))) * time.Second
	repeats := os.Args[5] == "again"

	var lock sync.Mutex // guards the following variables
	var sent, counted, refused, broken int
	var busy time.Duration
	var latencies []int64

	var group sync.WaitGroup
	start := time.Now()
	for range connections {
		group.Go(func() {
			client := newClient()
			lock.Lock()
			defer lock.Unlock()
			for time.Since(start) < duration && (repeats || sent < len(calls)) {
				next, began := calls[sent%len(calls)], time.Now()
				sent++
				if busy = began.Sub(start); busy >= warmUp {
					counted++
				}
				lock.Unlock()
				succeeded, err := send(client, next)
				lock.Lock()
				if err != nil {
					broken++
					continue
				}
				latencies = append(latencies, time.Since(began).Microseconds())
				if !succeeded {
					refused++
				}
			}
		})
	}
	group.Wait()

	count, rate := len(latencies), 0.0
	if busy > warmUp {
		rate = float64(counted) / (busy - warmUp).Seconds()
	}
	if count == 0 {
		latencies = []int64{0}
	}
	slices.Sort(latencies)
	fmt.Printf(`RESULT {"rate": %f, "count": %d, "busy_microseconds": %d, "refused": %d, "broken": %d, "p50": %d, "p99": %d}`+"\n",
		rate, count, busy.Microseconds(), refused, broken, latencies[count/2], latencies[count*99/100])
}

// Starts a fleet of clients at once. Each connects, exchanges a web identity token for credentials, and reads its
// secrets, with the timeouts and the back-off of AWS's SDKs. Built by measure/restart.py; uses only the standard library.
//
// Usage: restart_load <PLAN >RESULT, both in JSON.
package main

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"
)

// The first two are those of the SDKs' defaults mode "standard", and the third is that of the SDK for Java.
const (
	connectTimeout   = 3100 * time.Millisecond
	handshakeTimeout = 3100 * time.Millisecond
	responseTimeout  = 30 * time.Second
	backoffMax       = 20 * time.Second
	startPeriod      = time.Second
	clientsPerHost   = 10
)

type team struct {
	Role, Token string
	Secrets     []string
}

type plan struct {
	IsVault                        bool
	Hosts                          []string
	CAFile, Region                 string
	Clients, Reads, TimeoutSeconds int
	Teams                          []team
}

type result struct {
	// When each served client had its last secret, in ascending order.
	ServedSeconds []float64
	// The number of failed attempts, by cause.
	Failures map[string]int
}

type client struct {
	plan                        *plan
	config                      *tls.Config
	number                      int
	connection                  net.Conn
	reader                      *bufio.Reader
	keyID, secretKey, authToken string
}

var (
	mutex   sync.Mutex
	outcome = result{ServedSeconds: []float64{}, Failures: map[string]int{}}
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	// The clients share the cores with the servers, so they trade memory for processor time.
	debug.SetGCPercent(400)
	var fleet plan
	must(0, json.NewDecoder(os.Stdin).Decode(&fleet))
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1", CurvePreferences: []tls.CurveID{tls.X25519}}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(fleet.CAFile)))
	began := time.Now()
	served := make(chan *client, fleet.Clients)
	for number := range fleet.Clients {
		time.AfterFunc(rand.N(startPeriod), func() {
			own := &client{plan: &fleet, config: config, number: number}
			own.run()
			served <- own
		})
	}
	// An application keeps its connection, and the garbage collector would close that of a forgotten client.
	var clients []*client
	timeout := time.After(time.Duration(fleet.TimeoutSeconds) * time.Second)
	for isWaiting := true; isWaiting && len(clients) < fleet.Clients; {
		select {
		case own := <-served:
			clients = append(clients, own)
			outcome.ServedSeconds = append(outcome.ServedSeconds, time.Since(began).Seconds())
		case <-timeout:
			isWaiting = false
		}
	}
	mutex.Lock()
	must(0, json.NewEncoder(os.Stdout).Encode(outcome))
}

func (c *client) run() {
	own := c.plan.Teams[c.number%len(c.plan.Teams)]
	logIn, read := c.assumeRole, c.getSecretValue
	if c.plan.IsVault {
		logIn, read = c.vaultLogIn, c.vaultRead
	}
	retry(func() error { return logIn(own) })
	for _, index := range rand.Perm(len(own.Secrets))[:c.plan.Reads] {
		retry(func() error { return read(own.Secrets[index]) })
	}
}

// retry follows the SDKs' retry mode "standard", but never gives up.
func retry(call func() error) {
	for limit := time.Second; ; limit = min(2*limit, backoffMax) {
		err := call()
		if err == nil {
			return
		}
		mutex.Lock()
		outcome.Failures[err.Error()]++
		mutex.Unlock()
		time.Sleep(rand.N(limit))
	}
}

// failure names the step and the kind of an error, without its addresses.
func failure(step string, err error) error {
	if network := net.Error(nil); errors.As(err, &network) && network.Timeout() {
		return errors.New(step + " timed out")
	}
	return errors.New(step + " failed")
}

// connect dials a random node, as a load balancer would, from the loopback address of the client's host.
func (c *client) connect() error {
	host := c.number / clientsPerHost
	source := &net.TCPAddr{IP: net.IPv4(127, 1, byte(host/250), byte(host%250+1))}
	dialer := net.Dialer{Timeout: connectTimeout, LocalAddr: source, KeepAlive: -1}
	plain, err := dialer.Dial("tcp", c.plan.Hosts[rand.N(len(c.plan.Hosts))])
	if err != nil {
		return failure("connect", err)
	}
	secured := tls.Client(plain, c.config)
	plain.SetDeadline(time.Now().Add(handshakeTimeout))
	if err := secured.Handshake(); err != nil {
		plain.Close()
		return failure("handshake", err)
	}
	c.connection, c.reader = secured, bufio.NewReader(secured)
	return nil
}

// send returns the body of a successful response. Each header line ends with CR LF.
func (c *client) send(method, target, headers, body string) (string, error) {
	if c.connection == nil {
		if err := c.connect(); err != nil {
			return "", err
		}
	}
	c.connection.SetDeadline(time.Now().Add(responseTimeout))
	const format = "%s %s HTTP/1.1\r\nHost: localhost\r\nAmz-Sdk-Invocation-Id: %d\r\nContent-Length: %d\r\n%s\r\n%s"
	_, err := fmt.Fprintf(c.connection, format, method, target, c.number, len(body), headers, body)
	var response *http.Response
	var content []byte
	if err == nil {
		response, err = http.ReadResponse(c.reader, nil)
	}
	if err == nil {
		content, err = io.ReadAll(response.Body)
	}
	// A Vault node that has lost its leader redirects. The client then starts over with a random node.
	if err != nil || response.Close || response.StatusCode == http.StatusTemporaryRedirect {
		c.connection.Close()
		c.connection = nil
	}
	switch {
	case err != nil:
		return "", failure("request", err)
	case response.StatusCode == http.StatusOK:
		return string(content), nil
	case slices.Contains([]int{400, 403, 404}, response.StatusCode) && !strings.Contains(string(content), "Throttling"):
		log.Fatalf("%s was refused with status %d: %s", target, response.StatusCode, content)
	}
	return "", fmt.Errorf("status %d", response.StatusCode)
}

// between returns the text between the first occurrence of start and the next of end.
func between(text, start, end string) string {
	_, rest, _ := strings.Cut(text, start)
	found, _, _ := strings.Cut(rest, end)
	return found
}

func (c *client) assumeRole(own team) error {
	form := url.Values{
		"Action": {"AssumeRoleWithWebIdentity"}, "Version": {"2011-06-15"}, "RoleArn": {own.Role},
		"RoleSessionName": {fmt.Sprint("client-", c.number)}, "WebIdentityToken": {own.Token},
	}
	answer, err := c.send("POST", "/", "Content-Type: application/x-www-form-urlencoded\r\n", form.Encode())
	c.keyID = between(answer, "<AccessKeyId>", "<")
	c.secretKey = between(answer, "<SecretAccessKey>", "<")
	c.authToken = between(answer, "<SessionToken>", "<")
	return err
}

func (c *client) getSecretValue(name string) error {
	body := fmt.Sprintf(`{"SecretId":%q}`, name)
	date := time.Now().UTC().Format("20060102T150405Z")
	const signed = "content-type;host;x-amz-date;x-amz-security-token;x-amz-target"
	const format = "content-type:application/x-amz-json-1.1\nhost:localhost\nx-amz-date:%s\nx-amz-security-token:%s\n" +
		"x-amz-target:secretsmanager.GetSecretValue\n"
	headers := fmt.Sprintf(format, date, c.authToken)
	canonical := fmt.Sprintf("POST\n/\n\n%s\n%s\n%x", headers, signed, sha256.Sum256([]byte(body)))
	parts := []string{date[:8], c.plan.Region, "secretsmanager", "aws4_request"}
	scope := strings.Join(parts, "/")
	toSign := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", date, scope, sha256.Sum256([]byte(canonical)))
	// The first four rounds derive the signing key.
	signature := []byte("AWS4" + c.secretKey)
	for _, text := range append(parts, toSign) {
		mac := hmac.New(sha256.New, signature)
		io.WriteString(mac, text)
		signature = mac.Sum(nil)
	}
	const authorization = "authorization:AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x\n"
	headers = strings.Replace(headers, "host:localhost\n", "", 1) + fmt.Sprintf(authorization, c.keyID, scope, signed, signature)
	_, err := c.send("POST", "/", strings.ReplaceAll(headers, "\n", "\r\n"), body)
	return err
}

func (c *client) vaultLogIn(own team) error {
	answer, err := c.send("POST", "/v1/auth/jwt/login", "", fmt.Sprintf(`{"role":%q,"jwt":%q}`, own.Role, own.Token))
	c.authToken = between(answer, `"client_token":"`, `"`)
	return err
}

func (c *client) vaultRead(name string) error {
	_, err := c.send("GET", "/v1/kv/data/"+name, "X-Vault-Token: "+c.authToken+"\r\n", "")
	return err
}

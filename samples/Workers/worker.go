// Queries a customer's database with pgx. PGPASSWORD holds the password, and acme-ca.pem the database's CA.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v4"
	"github.com/jackc/pgx/v4/stdlib"
)

func open() (*sql.DB, error) {
	// The request for an address must bypass HTTP proxies.
	direct := http.Client{Transport: &http.Transport{}, Timeout: 30 * time.Second}
	answer, err := direct.Post(os.Getenv("PICO_FORWARD_URL")+"/acme-db", "", nil)
	if err != nil {
		return nil, errors.Unwrap(err) // err itself shows the URL's secret key
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != 200 {
		return nil, fmt.Errorf("no address: %s", body)
	}

	// The driver connects to the address, and verifies the certificate against host.
	config, err := pgx.ParseConfig("host=db.corp port=15432 user=postgres sslmode=verify-full sslrootcert=acme-ca.pem")
	if err != nil {
		return nil, err
	}
	config.LookupFunc = func(context.Context, string) ([]string, error) { return strings.Fields(string(body)), nil }
	return stdlib.OpenDB(*config), nil
}

func main() {
	pool, err := open()
	if err != nil {
		log.Fatal(err)
	}
	var answer int
	if err := pool.QueryRow("select 42").Scan(&answer); err != nil {
		log.Fatal(err)
	}
	fmt.Println(answer)
}

// Requests a customer's wiki. TOKEN holds a token for acme-net. Create a client for each customer.
package main

import (
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"time"
)

func main() {
	proxy := &url.URL{Scheme: "http", Host: "pico-proxy.pico:8000", User: url.UserPassword("acme-net", os.Getenv("TOKEN"))}
	client := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(proxy)}, Timeout: 30 * time.Second}
	response, err := client.Get("http://wiki.corp")
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()
	if _, err := io.Copy(os.Stdout, response.Body); err != nil {
		log.Fatal(err)
	}
}

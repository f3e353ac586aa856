// Requests a customer's wiki. TOKEN holds a token for acme-net. Create a client for each customer.
// If the service uses Windows authentication, also set the request's Host header, or .NET tries to resolve the name itself.

using System.Net;

var proxy = "http://pico-proxy.pico:8000"; // or socks5://pico-proxy.pico:8000
var token = Environment.GetEnvironmentVariable("TOKEN");

var handler = new SocketsHttpHandler
{
    Proxy = new WebProxy(proxy) { Credentials = new NetworkCredential("acme-net", token) },
};
using var client = new HttpClient(handler);

Console.WriteLine(await client.GetStringAsync("http://wiki.corp"));

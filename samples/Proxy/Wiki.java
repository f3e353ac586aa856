// Requests a customer's wiki. TOKEN holds a token for acme-net.
// For https:// URLs, Java sends the proxy password only with -Djdk.http.auth.tunneling.disabledSchemes=
//
// Each HttpClient has its own credentials and connection pool, but does not support SOCKS5.
// With an authenticator, JDK 17 silently drops the request's Authorization header. If you need that header, use Customer.java.

import java.net.*;
import java.net.http.*;

class Wiki {
    public static void main(String[] args) throws Exception {
        var client = HttpClient.newBuilder()
            .proxy(ProxySelector.of(new InetSocketAddress("pico-proxy.pico", 8000)))
            .authenticator(new Authenticator() {
                @Override
                protected PasswordAuthentication getPasswordAuthentication() {
                    // A service can ask for a password too, and must not get the token.
                    return getRequestorType() == RequestorType.PROXY
                        ? new PasswordAuthentication("acme-net", System.getenv("TOKEN").toCharArray())
                        : null;
                }
            })
            .build();
        var request = HttpRequest.newBuilder(URI.create("https://wiki.corp")).build();
        System.out.println(client.send(request, HttpResponse.BodyHandlers.ofString()).body());
    }
}

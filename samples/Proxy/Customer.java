// Opens HttpURLConnections to one customer. Keep one instance for each customer and token.
// For https:// URLs, Java sends the proxy password only with -Djdk.http.auth.tunneling.disabledSchemes=
//
// HttpURLConnection shares one connection pool and credential cache across the JVM.
// With Authenticator.setDefault, the second customer's request would go to the first customer, even without keep-alive.

import java.io.IOException;
import java.net.*;

class Customer extends Authenticator {
    private static final Proxy PICO = new Proxy(Proxy.Type.HTTP, new InetSocketAddress("pico-proxy.pico", 8000));
    private final PasswordAuthentication login;

    Customer(String endpoint, String token) {
        login = new PasswordAuthentication(endpoint, token.toCharArray());
    }

    HttpURLConnection open(URL url) throws IOException {
        var connection = (HttpURLConnection) url.openConnection(PICO);
        connection.setAuthenticator(this);
        return connection;
    }

    @Override
    protected PasswordAuthentication getPasswordAuthentication() {
        return getRequestorType() == RequestorType.PROXY ? login : null;
    }
}

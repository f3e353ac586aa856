// Queries a customer's database with JDBC and HikariCP. It needs NameVerifier.java.
// PGPASSWORD holds the password, and acme-ca.pem the database's CA.

import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.sql.SQLException;

class Worker {
    static HikariDataSource open() throws IOException, InterruptedException {
        // The request for an address must bypass HTTP proxies.
        var direct = HttpClient.newBuilder().proxy(HttpClient.Builder.NO_PROXY).build();
        var request = HttpRequest.newBuilder(URI.create(System.getenv("PICO_FORWARD_URL") + "/acme-db")).POST(BodyPublishers.noBody()).build();
        var answer = direct.send(request, BodyHandlers.ofString());
        if (answer.statusCode() != 200) throw new IOException(answer.body());

        var pool = new HikariDataSource();
        pool.setJdbcUrl("jdbc:postgresql://" + answer.body().strip() + ":15432/postgres?user=postgres"
            + "&sslmode=verify-full&sslrootcert=acme-ca.pem&sslhostnameverifier=NameVerifier&certificateName=db.corp");
        pool.setPassword(System.getenv("PGPASSWORD"));
        return pool;
    }

    static String query(HikariDataSource pool, String sql) throws SQLException {
        try (var connection = pool.getConnection(); var rows = connection.createStatement().executeQuery(sql)) {
            rows.next();
            return rows.getString(1);
        }
    }

    public static void main(String[] args) throws Exception {
        try (var pool = open()) {
            System.out.println(query(pool, "select 42"));
        }
    }
}

import java.util.Properties;
import javax.net.ssl.SSLSession;

/** Verifies the database's certificate against certificateName. The driver would expect the loopback address in it. */
public class NameVerifier extends org.postgresql.ssl.PGjdbcHostnameVerifier {
    private final String name;

    public NameVerifier(Properties properties) {
        name = properties.getProperty("certificateName");
    }

    @Override
    public boolean verify(String address, SSLSession session) {
        return super.verify(name, session);
    }
}

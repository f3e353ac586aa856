// Usage: ShopTomcat.java PORT FOLDER
// The methods of shop_node.js, and a silent event stream, on Tomcat with its default limits of HTTP/2's overhead.
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.DataOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.apache.catalina.startup.Tomcat;
import org.apache.coyote.http2.Http2Protocol;

public class ShopTomcat extends HttpServlet {
    private final AtomicInteger orders = new AtomicInteger();

    public static void main(String[] arguments) throws Exception {
        var http2 = new Http2Protocol();
        http2.setStreamWriteTimeout(Duration.ofMinutes(5).toMillis()); // a busy machine can stall a reader for longer than the default
        var tomcat = new Tomcat();
        tomcat.setBaseDir(arguments[1]);
        tomcat.setPort(Integer.parseInt(arguments[0]));
        tomcat.getConnector().setProperty("address", "127.0.0.1");
        tomcat.getConnector().addUpgradeProtocol(http2);
        Tomcat.addServlet(tomcat.addContext("", null), "shop", new ShopTomcat()).addMapping("/shop/*");
        tomcat.start();
        System.out.println("listening");
        tomcat.getServer().await();
    }

    @Override
    protected void doPost(HttpServletRequest request, HttpServletResponse response) throws IOException {
        request.getInputStream().readAllBytes();
        var body = new DataOutputStream(response.getOutputStream());
        switch (request.getPathInfo()) {
            case "/download" -> {
                for (int message = 0; message < 20; message++) {
                    send(body, new byte[1_000_000]);
                }
            }
            case "/ticks" -> {
                for (int tick = 0; tick < 10; tick++) {
                    send(body, "tick".getBytes());
                    body.flush();
                    LockSupport.parkNanos(Duration.ofMillis(2500).toNanos());
                }
            }
            case "/events" -> {
                body.flush();
                LockSupport.parkNanos(Duration.ofMinutes(10).toNanos());
            }
            default -> send(body, (orders.incrementAndGet() + " " + String.join("|", Collections.list(request.getHeaders("role")))).getBytes());
        }
    }

    private static void send(DataOutputStream body, byte[] message) throws IOException {
        body.writeByte(0);
        body.writeInt(message.length);
        body.write(message);
    }
}

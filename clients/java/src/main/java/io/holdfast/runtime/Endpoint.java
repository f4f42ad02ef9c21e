package io.holdfast.runtime;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.grpc.*;
import io.grpc.netty.shaded.io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.shaded.io.grpc.netty.NettySslContextChannelCredentials;
import io.grpc.netty.shaded.io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.grpc.netty.shaded.io.netty.channel.ChannelOption;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContextBuilder;
import java.io.*;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateFactory;
import java.util.*;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.StreamSupport;

/** The addresses of the nodes and the settings for connecting to them, as in rule 1.1 of docs/internals/protocol.md. */
final class Endpoint {
    private static final String TLS = "HOLDFAST_TLS_";
    /**
     * The size of gRPC's flow-control window: how many unread bytes a node may send. With a fixed window, gRPC sends no pings to
     * measure the connection.
     */
    private static final int WINDOW_BYTES = 16 << 20;

    final Set<String> addresses = new java.util.concurrent.CopyOnWriteArraySet<>();
    private final Map<String, String> variables = new HashMap<>();

    Endpoint(Map<String, String> environment) {
        variables.putAll(environment);
        variables.values().removeIf(String::isBlank);
        if (!variables.containsKey("HOLDFAST_ADDRESS")) {
            readLocalCluster();
        }
        Arrays.stream(variables.getOrDefault("HOLDFAST_ADDRESS", "127.0.0.1:7070").split(",")).map(String::strip)
                .filter(address -> !address.isEmpty()).forEach(addresses::add);
        if (addresses.isEmpty() || !addresses.stream().allMatch(address -> address.matches("unix://.+|[^/\\s]+:\\d{1,5}"))) {
            throw new IllegalArgumentException("HOLDFAST_ADDRESS must be host:port or unix:///PATH, but is " + addresses);
        }
        Map.of("CERT_FILE", "KEY_FILE", "KEY_FILE", "CERT_FILE").forEach(this::needs);
        List.of("CERT_FILE", "SERVER_NAME").forEach(name -> needs(name, "CA_FILE"));
        addresses.forEach(this::checkToken);
    }

    /** Throws if the token would be sent to this address over a connection that others could read. */
    private void checkToken(String address) {
        boolean hasToken = variables.containsKey("HOLDFAST_TOKEN_FILE") || variables.containsKey("HOLDFAST_TOKEN");
        if (hasToken && !variables.containsKey(TLS + "CA_FILE") && !isLoopback(address) && !address.startsWith("unix:")) {
            throw new IllegalArgumentException("a token is not sent to " + address + " without TLS: set " + TLS + "CA_FILE");
        }
    }

    private void needs(String one, String other) {
        if (variables.containsKey(TLS + one) && !variables.containsKey(TLS + other)) {
            throw new IllegalArgumentException(TLS + one + " is set, and " + TLS + other + " is missing");
        }
    }

    private void readLocalCluster() {
        String home = variables.getOrDefault("HOME", System.getProperty("user.home"));
        String folder = System.getProperty("os.name").startsWith("Mac") ? home + "/Library/Application Support"
                : variables.getOrDefault("XDG_CONFIG_HOME", home + "/.config");
        JsonNode cluster;
        try {
            cluster = new ObjectMapper().readTree(Files.readAllBytes(Path.of(folder, "holdfast", "local.json")));
        } catch (IOException e) {
            return; // there is no such cluster
        }
        List<String> all = StreamSupport.stream(cluster.path("addresses").spliterator(), false).map(JsonNode::asText).toList();
        if (cluster.path("version").asInt() != 1 || all.isEmpty() || !all.stream().allMatch(Endpoint::isLoopback)) {
            return;
        }
        variables.put("HOLDFAST_ADDRESS", String.join(",", all));
        if (variables.keySet().stream().noneMatch(name -> name.startsWith(TLS))) {
            Map.of("CA_FILE", "tls_ca", "CERT_FILE", "tls_cert", "KEY_FILE", "tls_key", "SERVER_NAME", "tls_server_name")
                    .forEach((name, field) -> variables.put(TLS + name, cluster.path(field).asText()));
            variables.values().removeIf(String::isBlank);
        }
    }

    private static boolean isLoopback(String address) {
        return address.matches("(localhost|127(\\.\\d{1,3}){3}|\\[::1]):\\d+");
    }

    /** Connects to a node. The TLS files are read for each connection, since they may be rotated. */
    ManagedChannel connect(String address) throws IOException, GeneralSecurityException {
        String serverName = variables.get(TLS + "SERVER_NAME");
        boolean unix = address.startsWith("unix:");
        boolean plain = !variables.containsKey(TLS + "CA_FILE") || unix && serverName == null;
        ManagedChannelBuilder<?> channel = Grpc.newChannelBuilder(unix ? address : "dns:///" + address,
                plain ? InsecureChannelCredentials.create() : credentials());
        if (serverName != null) {
            channel.overrideAuthority(serverName);
        }
        if (channel instanceof NettyChannelBuilder netty) {
            netty.flowControlWindow(WINDOW_BYTES);
            // Netty's default of 64 KiB takes a call in many reads, and copies the rest of a frame after each.
            netty.withOption(ChannelOption.RECVBUF_ALLOCATOR, new AdaptiveRecvByteBufAllocator(16 << 10, 64 << 10, 512 << 10));
        }
        if (!unix) {
            channel.proxyDetector(node -> null); // the JVM's web proxy must not be used for the nodes
        }
        return channel.directExecutor().disableRetry().maxInboundMessageSize(64 << 20).build();
    }

    /** Returns the headers with the token, which is never sent over a connection that others could read. */
    Metadata headers(String address) throws IOException {
        checkToken(address); // the nodes may have named further addresses
        Metadata headers = new Metadata();
        String token = variables.containsKey("HOLDFAST_TOKEN_FILE") ? new String(read("HOLDFAST_TOKEN_FILE"), UTF_8)
                : variables.get("HOLDFAST_TOKEN");
        if (token != null) {
            headers.put(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), "Bearer " + token.strip());
        }
        return headers;
    }

    private byte[] read(String variable) throws IOException {
        try {
            return Files.readAllBytes(Path.of(variables.get(variable)));
        } catch (IOException e) {
            throw new IOException(variable + " cannot be read: " + e, e);
        }
    }

    private ChannelCredentials credentials() throws IOException, GeneralSecurityException {
        SslContextBuilder tls = GrpcSslContexts.forClient().protocols("TLSv1.3");
        tls.trustManager(new ByteArrayInputStream(read(TLS + "CA_FILE")));
        if (variables.containsKey(TLS + "CERT_FILE")) {
            byte[] chain = read(TLS + "CERT_FILE");
            byte[] key = pkcs8(new String(read(TLS + "KEY_FILE"), UTF_8), chain).getBytes(UTF_8);
            tls.keyManager(new ByteArrayInputStream(chain), new ByteArrayInputStream(key));
        }
        return NettySslContextChannelCredentials.create(tls.build());
    }

    /**
     * Converts a key to PKCS #8 (RFC 5208), the only format that Java reads. In that format, the RSA or EC key is preceded by its
     * algorithm. The algorithm is taken from the certificate.
     */
    static String pkcs8(String pem, byte[] chain) throws GeneralSecurityException {
        java.util.regex.Matcher older = Pattern.compile("-----BEGIN (?:RSA|EC) PRIVATE KEY-----([^-]+)-----END").matcher(pem);
        if (!older.find()) {
            return pem;
        }
        byte[] info = CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(chain))
                .getPublicKey().getEncoded();
        int algorithm = info[1] < 0 ? 2 + (info[1] & 0x7f) : 2;
        byte[] key = der(0x30, new byte[] {2, 1, 0}, Arrays.copyOfRange(info, algorithm, algorithm + 2 + info[algorithm + 1]),
                der(0x04, Base64.getMimeDecoder().decode(older.group(1))));
        return "-----BEGIN PRIVATE KEY-----\n" + Base64.getMimeEncoder().encodeToString(key) + "\n-----END PRIVATE KEY-----\n";
    }

    private static byte[] der(int tag, byte[]... parts) {
        int n = Arrays.stream(parts).mapToInt(part -> part.length).sum();
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        (n < 128 ? IntStream.of(tag, n) : n < 256 ? IntStream.of(tag, 0x81, n) : IntStream.of(tag, 0x82, n >> 8, n)).forEach(out::write);
        Arrays.stream(parts).forEach(out::writeBytes);
        return out.toByteArray();
    }
}

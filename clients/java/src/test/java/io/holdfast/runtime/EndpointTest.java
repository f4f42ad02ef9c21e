package io.holdfast.runtime;

import static org.junit.jupiter.api.Assertions.*;

import java.io.File;
import java.io.IOException;
import java.net.*;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class EndpointTest {
    @TempDir
    Path home;

    private Endpoint withLocalCluster(String json) throws IOException {
        Files.createDirectories(home.resolve("holdfast"));
        Files.writeString(home.resolve("holdfast/local.json"), json);
        return new Endpoint(Map.of("XDG_CONFIG_HOME", home.toString(), "HOLDFAST_ADDRESS", ""));
    }

    @Test
    @org.junit.jupiter.api.condition.EnabledOnOs(org.junit.jupiter.api.condition.OS.LINUX)
    void followsTheLocalClusterOnlyToThisMachine() throws IOException {
        assertEquals(Set.of("127.0.0.1:41001", "[::1]:41003"),
                withLocalCluster("{\"version\":1,\"addresses\":[\"127.0.0.1:41001\",\"[::1]:41003\"]}").addresses);
        for (String ignored : List.of("{\"version\":2,\"addresses\":[\"127.0.0.1:41001\"]}", "{", "",
                "{\"version\":1,\"addresses\":[\"127.0.0.1:41001\",\"127.0.0.1.invalid:1\"]}")) {
            assertEquals(Set.of("127.0.0.1:7070"), withLocalCluster(ignored).addresses, ignored);
        }
    }

    @Test
    void refusesATokenOnPlainConnectionsToOtherMachines() throws IOException {
        assertTrue(assertThrows(IllegalArgumentException.class,
                () -> new Endpoint(Map.of("HOLDFAST_ADDRESS", "node.invalid:1", "HOLDFAST_TOKEN", "t")))
                .getMessage().contains("not sent to node.invalid:1 without TLS"));
        Endpoint endpoint = new Endpoint(Map.of("HOLDFAST_ADDRESS", "localhost:1", "HOLDFAST_TOKEN", "t"));
        assertEquals(Set.of("authorization"), endpoint.headers("localhost:1").keys());
        assertThrows(IllegalArgumentException.class, () -> endpoint.headers("node.invalid:1"));
    }

    @Test
    void connectsPastTheWebProxyOfTheJvm() throws Exception {
        ProxySelector before = ProxySelector.getDefault();
        InetAddress loopback = InetAddress.getByName("127.0.0.1");
        try (ServerSocket node = new ServerSocket(0, 1, loopback); ServerSocket proxy = new ServerSocket(0, 1, loopback)) {
            ProxySelector.setDefault(ProxySelector.of(new InetSocketAddress(loopback, proxy.getLocalPort())));
            String address = "127.0.0.1:" + node.getLocalPort();
            io.grpc.ManagedChannel channel = new Endpoint(Map.of("HOLDFAST_ADDRESS", address)).connect(address);
            channel.getState(true);
            node.setSoTimeout(60_000);
            try (Socket connection = node.accept()) {
                assertArrayEquals(new byte[] {'P', 'R', 'I'}, connection.getInputStream().readNBytes(3));
            } finally {
                channel.shutdownNow();
            }
        } finally {
            ProxySelector.setDefault(before);
        }
    }

    @Test
    void namesWhatIsWrong() {
        assertTrue(assertThrows(IllegalArgumentException.class, () -> new Endpoint(Map.of("HOLDFAST_ADDRESS", "http://node.invalid")))
                .getMessage().contains("host:port"));
        assertTrue(assertThrows(IllegalArgumentException.class, () -> new Endpoint(Map.of("HOLDFAST_ADDRESS", "node.invalid:1",
                "HOLDFAST_TLS_CERT_FILE", "c", "HOLDFAST_TLS_KEY_FILE", "k"))).getMessage().contains("HOLDFAST_TLS_CA_FILE is missing"));
    }

    @Test
    void readsKeysInTheOlderForms() throws Exception {
        for (String algorithm : List.of("RSA", "EC")) {
            File file = home.resolve(algorithm).toFile();
            assertEquals(0, new ProcessBuilder(System.getProperty("java.home") + "/bin/keytool", "-genkeypair", "-keyalg", algorithm,
                    "-alias", "a", "-dname", "CN=a", "-storepass", "secret", "-keystore", file.toString()).start().waitFor());
            java.security.KeyStore store = java.security.KeyStore.getInstance(file, "secret".toCharArray());
            java.security.Key key = store.getKey("a", "secret".toCharArray());
            // The older form is the last field of PKCS #8: behind the version, the algorithm and its own header.
            byte[] der = key.getEncoded();
            int at = skipHeader(der, 0) + 3;
            byte[] older = Arrays.copyOfRange(der, skipHeader(der, at + 2 + der[at + 1]), der.length);
            String pem = "-----BEGIN %1$s PRIVATE KEY-----\r\n%2$s\r\n-----END %1$s PRIVATE KEY-----\r\n"
                    .formatted(algorithm, Base64.getMimeEncoder().encodeToString(older));
            byte[] made = Base64.getMimeDecoder().decode(Endpoint.pkcs8(pem, store.getCertificate("a").getEncoded()).split("-----")[2]);
            assertArrayEquals(der, java.security.KeyFactory.getInstance(algorithm)
                    .generatePrivate(new java.security.spec.PKCS8EncodedKeySpec(made)).getEncoded());
        }
    }

    private static int skipHeader(byte[] der, int at) {
        return at + 2 + (der[at + 1] < 0 ? der[at + 1] & 0x7f : 0);
    }
}

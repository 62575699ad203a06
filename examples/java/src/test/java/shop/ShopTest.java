package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests the manifests with the fabric8 client, which reads KUBECONFIG. Run it with {@code npx --no-install kabuki up -- mvn test}. */
class ShopTest {
  @Test
  void shopRespondsOnItsNodePort() throws Exception {
    try (var client = new KubernetesClientBuilder().build(); var manifests = Files.newInputStream(Path.of("../shop.yaml"))) {
      client.load(manifests).inNamespace("default").serverSideApply();
      client.apps().deployments().inNamespace("default").withName("shop")
          .waitUntilCondition(shop -> shop != null && Integer.valueOf(2).equals(shop.getStatus().getReadyReplicas()), 60, TimeUnit.SECONDS);

      var port = client.services().inNamespace("default").withName("shop").get().getSpec().getPorts().get(0).getNodePort();
      var page = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port)).build();
      assertEquals("open, with tea and biscuits", visit(page));
    }
  }

  /** Retries, because a Service's rules follow a moment after its pods are ready. */
  private static String visit(HttpRequest page) throws Exception {
    try (var http = HttpClient.newHttpClient()) {
      for (var tries = 1; ; tries++) {
        try {
          return http.send(page, BodyHandlers.ofString()).body();
        } catch (ConnectException refused) {
          if (tries == 300) throw refused;
          Thread.sleep(200);
        }
      }
    }
  }
}

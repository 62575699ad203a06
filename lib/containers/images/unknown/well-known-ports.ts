// The ports that popular images expose in their Dockerfiles, whether or not a pod declares them. The key is the last
// segment of the image name.

const ports: Readonly<Record<string, readonly number[]>> = {
  adminer: [8080],
  cassandra: [9042],
  elasticsearch: [9200, 9300],
  etcd: [2379, 2380],
  grafana: [3000],
  influxdb: [8086],
  jenkins: [8080, 50_000],
  kafka: [9092],
  kibana: [5601],
  mariadb: [3306],
  memcached: [11_211],
  minio: [9000],
  mongo: [27_017],
  mongodb: [27_017],
  'mongo-express': [8081],
  mysql: [3306],
  nats: [4222, 8222],
  phpmyadmin: [80],
  postgres: [5432],
  postgresql: [5432],
  prometheus: [9090],
  rabbitmq: [5672],
  tomcat: [8080],
  vault: [8200],
  wordpress: [80],
  zookeeper: [2181]
}

/** `image` is the normalized name, as in a pod's status. */
export function wellKnownPorts(image: string): readonly number[] {
  const name = image.slice(image.lastIndexOf('/') + 1).replace(/[:@].*$/, '')
  return Object.hasOwn(ports, name) ? (ports[name] as readonly number[]) : []
}

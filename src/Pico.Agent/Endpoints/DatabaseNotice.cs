namespace Pico.Agent.Endpoints;

/// <summary>An address without a scheme means HTTP. At a database's usual port, its author has probably forgotten <c>tcp://</c>.</summary>
internal static class DatabaseNotice
{
    /// <summary>Returns a warning if the address probably lacks <c>tcp://</c>; otherwise null.</summary>
    public static string? For(EndpointSpec spec) => spec.Service is { MayLackTcp: true } service
        ? $"{spec.Id}: {service.Authority} is served as HTTP, but {service.Port} is the usual port for {FindService(service.Port)}. "
            + $"Use tcp://{service.Authority}, or http://{service.Authority} if it does speak HTTP."
        : null;

    /// <summary>The service that usually has <paramref name="port"/>, and speaks no HTTP. Ports that web servers often use too are left out.</summary>
    public static string? FindService(int port) => port switch
    {
        22 => "SSH",
        389 or 636 => "LDAP",
        1433 => "SQL Server",
        1521 => "Oracle",
        1883 or 8883 => "MQTT",
        3306 => "MySQL",
        3389 => "RDP",
        5432 or 5433 => "PostgreSQL",
        5439 => "Redshift",
        5671 or 5672 => "AMQP",
        6379 or 6380 => "Redis",
        6432 => "PgBouncer",
        9042 => "Cassandra",
        9092 => "Kafka",
        11211 => "Memcached",
        26257 => "CockroachDB",
        27017 => "MongoDB",
        _ => null,
    };
}

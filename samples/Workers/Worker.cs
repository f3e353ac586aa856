// Queries a customer's database with the package Npgsql. PGPASSWORD holds the password, and acme-ca.pem the database's CA.

using Npgsql;

// The request for an address must bypass HTTP proxies.
using var direct = new HttpClient(new SocketsHttpHandler { UseProxy = false });
using var answer = await direct.PostAsync($"{Environment.GetEnvironmentVariable("PICO_FORWARD_URL")}/acme-db", null);
var address = (await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync()).Trim();

// The driver connects to the address, and verifies the certificate against TargetHost.
var pool = new NpgsqlDataSourceBuilder($"Host={address};Port=15432;Username=postgres;SslMode=VerifyFull;RootCertificate=acme-ca.pem")
    .UseSslClientAuthenticationOptionsCallback(tls => tls.TargetHost = "db.corp")
    .Build();
Console.WriteLine(pool.CreateCommand("select 42").ExecuteScalar());

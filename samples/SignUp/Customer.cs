using System.Security.Claims;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Authentication.Cookies;

namespace SignUp;

/// <summary>A customer of this application. The sample keeps it in the browser's login cookie, where yours would have a database.</summary>
/// <param name="Name">The name of its record.</param>
/// <param name="Service">Its web service, by the address that it has in the customer's network.</param>
internal sealed record Customer(string Name, Uri Service)
{
    /// <summary>The name of the one entry in each record.</summary>
    public const string Entry = "app";

    /// <summary>The endpoint that leads to <see cref="Service"/>.</summary>
    public string EndpointId => $"{Name}-{Entry}";

    /// <summary>A new customer. A name that a visitor could choose might take an ID that is meant for somebody else.</summary>
    public static Customer Create(Uri service) => new($"c{RandomNumberGenerator.GetHexString(16, lowercase: true)}", service);

    /// <summary>The customer of a login. Never take it from the request's path or body: this application can reach every customer.</summary>
    public static Customer Of(ClaimsPrincipal user) => new(user.FindFirstValue("customer")!, new(user.FindFirstValue("service")!));

    /// <summary>The login that <see cref="Of"/> reads.</summary>
    public ClaimsPrincipal ToLogin() =>
        new(new ClaimsIdentity([new("customer", Name), new("service", Service.AbsoluteUri)], CookieAuthenticationDefaults.AuthenticationScheme));
}

using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Net.Http.Headers;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Proxy.General.H2c;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.Errors;

/// <summary>
/// Pico's own error responses: <c>application/problem+json</c> (RFC 9457) with <see cref="ProxyErrors.HeaderName"/>. Made once per error, then bytes; only
/// what refuses a token, and the special cases, are made each time.
/// </summary>
internal static class ProblemResponse
{
    private const string ContentType = "application/problem+json";

    /// <summary>Rates are whole numbers per second, so a second later there is room for one more at least.</summary>
    private const string RetryAfterSeconds = "1";

    private static readonly Prepared[] All = [.. Enum.GetValues<ProxyError>().Select(e => e == ProxyError.None ? default : new Prepared(e))];
    private static readonly Prepared NoLogin = new(ProxyError.Unauthorized, default, ProblemCase.AsksForLogin);

    /// <summary>
    /// Writes a whole HTTP/1.1 response. <paramref name="headOnly"/>: the request was HEAD. <paramref name="close"/>: the connection ends after it.
    /// <paramref name="token"/>: what became of the client's token. <paramref name="host"/>: the host that is the cause, if any.
    /// </summary>
    public static void WriteHttp11(
        IBufferWriter<byte> output, ProxyError error, bool headOnly, bool close, DateTimeOffset now, in TokenResult token = default,
        ProblemCase problem = ProblemCase.Usual, string? host = null)
    {
        var prepared = Prepare(error, token, problem, host);
        output.Write(prepared.Head.Span);
        if (close)
            output.Write("Connection: close\r\n"u8);
        output.Write("Date: "u8);
        var span = output.GetSpan(32);
        now.TryFormat(span, out var written, "R", CultureInfo.InvariantCulture);
        output.Advance(written);
        output.Write("\r\n\r\n"u8);
        if (!headOnly)
            output.Write(prepared.Body.Span);
    }

    /// <summary>Answers <paramref name="context"/> with <paramref name="error"/>. The response must not have begun.</summary>
    public static Task WriteAsync(
        HttpContext context, ProxyError error, in TokenResult token = default, ProblemCase problem = ProblemCase.Usual, string? host = null)
    {
        var prepared = Prepare(error, token, problem, host);
        var response = context.Response;
        response.Clear();
        response.StatusCode = prepared.Status;
        response.Headers[ProxyErrors.HeaderName] = prepared.Code;
        response.Headers[prepared.ChallengeName] = prepared.Challenge;
        if (prepared.IsForNow)
            response.Headers.RetryAfter = RetryAfterSeconds;
        if (GrpcStatus.MeansUnavailable(prepared.Status) && GrpcStatus.IsCall(context.Request))
            return GrpcStatus.RefuseAsync(response, $"{prepared.Code}: {prepared.Title}. {prepared.Detail}");
        response.ContentType = ContentType;
        response.ContentLength = prepared.Body.Length;
        // Where a malformed request ends is not known, and what is too large is not read to its end.
        // A client that waits for 100 (Continue) may or may not send its body now.
        var isEndInDoubt = error is ProxyError.BadRequest or ProxyError.BodyTooLarge || MayWaitForContinue(context);
        if (isEndInDoubt && !HttpProtocol.IsHttp2(context.Request.Protocol))
            response.Headers.Connection = "close";
        return HttpMethods.IsHead(context.Request.Method)
            ? response.CompleteAsync()
            : response.Body.WriteAsync(prepared.Body, context.RequestAborted).AsTask();
    }

    /// <summary>The status that <paramref name="error"/> is answered with in this case.</summary>
    public static int StatusOf(ProxyError error, ProblemCase problem) => problem switch
    {
        ProblemCase.AsksForLogin or ProblemCase.RefusesLogin => StatusCodes.Status407ProxyAuthenticationRequired,
        ProblemCase.UnsupportedExpectation => StatusCodes.Status417ExpectationFailed,
        ProblemCase.RequestTrailers => StatusCodes.Status501NotImplemented,
        _ => ProxyErrors.Status(error),
    };

    private static bool MayWaitForContinue(HttpContext context) =>
        HttpProtocol.IsHttp11(context.Request.Protocol)
        && HopByHop.AddExpectations(Expectation.None, Encoding.Latin1.GetBytes(context.Request.Headers.Expect.ToString())) == Expectation.Continue
        && context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true };

    private static Prepared Prepare(ProxyError error, in TokenResult token, ProblemCase problem, string? host) =>
        problem is ProblemCase.AsksForLogin or ProblemCase.RefusesLogin ? NoLogin
        : error is ProxyError.Unauthorized or ProxyError.TokenExpired && token.Reason is { Length: > 0 } ? new Prepared(error, token, problem, host)
        : problem is not (ProblemCase.Usual or ProblemCase.AsksForPassword) ? new Prepared(error, default, problem, host)
        : All[(int)error];

    private readonly struct Prepared
    {
        public readonly int Status;
        public readonly bool IsForNow;
        public readonly string Code;
        public readonly string Title;
        public readonly string Detail;
        public readonly string ChallengeName;
        public readonly string? Challenge;
        public readonly ReadOnlyMemory<byte> Head;
        public readonly ReadOnlyMemory<byte> Body;

        public Prepared(ProxyError error, in TokenResult token = default, ProblemCase problem = ProblemCase.Usual, string? host = null)
        {
            Status = StatusOf(error, problem);
            Code = ProxyErrors.Code(error);
            ChallengeName = problem == ProblemCase.AsksForLogin ? HeaderNames.ProxyAuthenticate : HeaderNames.WWWAuthenticate;
            Challenge = error is not (ProxyError.Unauthorized or ProxyError.TokenExpired) ? null
                : problem is ProblemCase.AsksForPassword or ProblemCase.PasswordReplaced or ProblemCase.AsksForLogin ? "Basic realm=\"pico\""
                : AuthProblems.Challenge(token);
            IsForNow = error is ProxyError.RateLimited or ProxyError.Overloaded;
            (Title, Detail) = ProblemTexts.Of(error, problem, host);
            if (!string.IsNullOrEmpty(token.Reason))
                Detail = problem is ProblemCase.PasswordReplaced or ProblemCase.OtherHost ? $"{token.Reason}. {Detail}" : token.Reason;
            Body = WriteBody(Title, Status, Code, Detail);

            var reason = Status == 499 ? "Client Closed Request" : ReasonPhrases.GetReasonPhrase(Status);
            Head = Encoding.ASCII.GetBytes(
                $"HTTP/1.1 {Status} {reason}\r\nContent-Type: {ContentType}\r\nContent-Length: {Body.Length}\r\n"
                + $"{ProxyErrors.HeaderName}: {Code}\r\n"
                + (IsForNow ? $"Retry-After: {RetryAfterSeconds}\r\n" : "")
                + (Challenge is null ? "" : $"{ChallengeName}: {Challenge}\r\n"));
        }

        private static ReadOnlyMemory<byte> WriteBody(string title, int status, string code, string detail)
        {
            var buffer = new ArrayBufferWriter<byte>();
            using (var json = new Utf8JsonWriter(buffer, new JsonWriterOptions { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
            {
                json.WriteStartObject();
                json.WriteString("title", title);
                json.WriteNumber("status", status);
                json.WriteString("detail", detail);
                json.WriteString("code", code);
                json.WriteEndObject();
            }

            buffer.Write("\n"u8);
            return buffer.WrittenMemory;
        }
    }
}

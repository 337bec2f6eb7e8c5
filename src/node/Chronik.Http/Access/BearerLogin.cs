using System.Text;
using Chronik.Gateway;
using Chronik.Security;

namespace Chronik.Http;

/// <summary>Checks the Bearer token of a request as the Kafka listeners check that of an OAUTHBEARER login.</summary>
internal static class BearerLogin
{
    /// <summary>Why the token is refused; null if a listener takes it. Sets the request's <see cref="HttpCaller"/>.</summary>
    public static async Task<HttpRefusal?> AuthenticateAsync(
        HttpContext context, GatewayServices services, Client client, ISaslExchange[] logins, string token)
    {
        // The client's first message of OAUTHBEARER (RFC 7628). Each listener's login gets it, and one success is enough.
        byte[] message = Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {token}\u0001\u0001");
        Users users = services.UsersAt(services.Time.GetUtcNow().ToUnixTimeMilliseconds());
        SaslStep[] steps = await Task.Run(() => Array.ConvertAll(logins, login => login.Next(message, users))).ConfigureAwait(false);
        if (steps.Select(step => step.Identity).FirstOrDefault(proven => proven is not null) is { } identity)
        {
            context.Features.Set(new HttpCaller(client with { Principal = identity.Principal }, services.Access, ClientDenialReason: null));
            return null;
        }

        services.LoginLog.Failed(client, $"HTTP: {steps[0].Failure}");
        await Task.Delay(HttpLogins.FailureDelay).ConfigureAwait(false);
        if (!steps.Any(step => step.IsUndecided)) return Challenge(context);
        context.Response.Headers.RetryAfter = "1";
        return new HttpRefusal(StatusCodes.Status503ServiceUnavailable, "the token cannot be checked at the moment: try again");
    }

    /// <summary>Sets the response header that asks for a Bearer token, and returns the refusal that goes with it.</summary>
    public static HttpRefusal Challenge(HttpContext context)
    {
        context.Response.Headers.WWWAuthenticate = "Bearer realm=\"chronik\"";
        return new HttpRefusal(StatusCodes.Status401Unauthorized, "log in with a valid Bearer token");
    }
}

namespace Chronik.Http;

/// <summary>Checks a request against the access of its route: the host name, the site that has sent it, and the login.</summary>
internal sealed class HttpGuard(HostNames names, HttpLogins logins)
{
    /// <summary>Why a request is not served; null if it is.</summary>
    public async ValueTask<HttpRefusal?> RefusalAsync(HttpContext context, RouteAccess access)
    {
        HttpRequest request = context.Request;
        HttpAudience audience = access.Audience;
        if (audience == HttpAudience.Unstated) return HttpRefusal.Forbidden("this route does not state who may use it");
        if (audience == HttpAudience.Probes) return null;
        if (await names.RefusalAsync(request).ConfigureAwait(false) is { } unknown) return HttpRefusal.Forbidden(unknown);

        // Records and changes need a name that is known for certain.
        string host = request.Host.Host;
        if (audience == HttpAudience.KafkaClients && !names.Has(host)) return HttpRefusal.Forbidden(HostNames.Unknown(host));

        bool checksSiteFirst = access.CrossSite == CrossSiteCheck.Strict && !IsLinkOrOwnRead(request);
        if (checksSiteFirst && CrossSiteRefusal(request) is { } crossSite) return crossSite;

        bool needsLogin = audience != HttpAudience.Anybody;
        if (needsLogin && await logins.RefusalAsync(context, audience).ConfigureAwait(false) is { } refusal) return refusal;

        bool checksSiteLast = access.CrossSite == CrossSiteCheck.Commands && !HttpMethods.IsGet(request.Method);
        return checksSiteLast ? CrossSiteRefusal(request) : null;
    }

    private static bool IsLinkOrOwnRead(HttpRequest request)
    {
        bool isLink = request.Headers["Sec-Fetch-Dest"] == "document";
        bool isOwn = request.Headers["Sec-Fetch-Site"] is [] or ["same-origin"];
        return HttpMethods.IsGet(request.Method) && (isLink || isOwn);
    }

    private HttpRefusal? CrossSiteRefusal(HttpRequest request) =>
        names.CrossSiteReason(request) is { } reason ? HttpRefusal.Forbidden(reason) : null;
}

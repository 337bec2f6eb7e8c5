namespace Chronik.Http;

/// <summary>Checks a request against the access of its route: the host name, the site that has sent it, and the login.</summary>
internal sealed class HttpGuard(HostNames names, HttpLogins logins)
{
    /// <summary>Why a request is not served; null if it is.</summary>
    public async ValueTask<HttpRefusal?> FindRefusalAsync(HttpContext context, RouteAccess access)
    {
        HttpRequest request = context.Request;
        HttpAudience audience = access.Audience;
        if (audience == HttpAudience.Unstated) return HttpRefusal.Forbidden("this route does not state who may use it");
        if (audience == HttpAudience.Probes) return null;
        if (await names.FindRefusalAsync(request).ConfigureAwait(false) is { } unknown) return HttpRefusal.Forbidden(unknown);

        // The check above also accepts names that are only probably this node's, such as any name without a dot. Routes for Kafka clients
        // need a known name. The schema registry demands one only from browsers, because programs may use a container's name.
        string host = request.Host.Host;
        bool needsKnownName = access.IsRegistry ? HostNames.IsBrowser(request) : audience == HttpAudience.KafkaClients;
        if (needsKnownName && !names.IsKnownHost(host)) return HttpRefusal.Forbidden(HostNames.UnknownHostMessage(host));

        bool checksBeforeLogin = access.CrossSite == CrossSiteCheck.Strict && !IsLinkOrOwnRead(request);
        if (checksBeforeLogin && CrossSiteRefusal(request, access) is { } crossSite) return crossSite;

        bool needsLogin = audience != HttpAudience.Anybody;
        if (needsLogin && await logins.AuthorizeAsync(context, access).ConfigureAwait(false) is { } refusal) return refusal;

        bool checksAfterLogin = access.CrossSite == CrossSiteCheck.Commands && !HttpMethods.IsGet(request.Method);
        return checksAfterLogin ? CrossSiteRefusal(request, access) : null;
    }

    private static bool IsLinkOrOwnRead(HttpRequest request)
    {
        bool isLink = request.Headers["Sec-Fetch-Dest"] == "document";
        bool isOwn = request.Headers["Sec-Fetch-Site"] is [] or ["same-origin"];
        return HttpMethods.IsGet(request.Method) && (isLink || isOwn);
    }

    private HttpRefusal? CrossSiteRefusal(HttpRequest request, RouteAccess access)
    {
        if (names.CrossSiteReason(request) is { } reason) return HttpRefusal.Forbidden(reason);

        // A browser posts another site's form without a CORS preflight, but only with the content types of forms. No route accepts those.
        if (access.IsRegistry) return RegistryContentTypes.RefusalOf(request);
        return request.ContentType is { } type && !type.StartsWith("application/json", StringComparison.OrdinalIgnoreCase)
            ? HttpRefusal.Forbidden($"the content type is {type}; send none, or application/json")
            : null;
    }
}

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

        // Records and changes need a name that is known for certain. Programs may call the registry by a name such as a container's.
        string host = request.Host.Host;
        bool needsKnownName = access.IsRegistry ? HostNames.IsBrowser(request) : audience == HttpAudience.KafkaClients;
        if (needsKnownName && !names.Has(host)) return HttpRefusal.Forbidden(HostNames.Unknown(host));

        bool checksSiteFirst = access.CrossSite == CrossSiteCheck.Strict && !IsLinkOrOwnRead(request);
        if (checksSiteFirst && CrossSiteRefusal(request, access) is { } crossSite) return crossSite;

        bool needsLogin = audience != HttpAudience.Anybody;
        if (needsLogin && await logins.RefusalAsync(context, access).ConfigureAwait(false) is { } refusal) return refusal;

        bool checksSiteLast = access.CrossSite == CrossSiteCheck.Commands && !HttpMethods.IsGet(request.Method);
        return checksSiteLast ? CrossSiteRefusal(request, access) : null;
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

        // Browsers send forms of other sites without asking this node first, but only with three content types. No route accepts those.
        if (access.IsRegistry) return RegistryContentTypes.RefusalOf(request);
        return request.ContentType is { } type && !type.StartsWith("application/json", StringComparison.OrdinalIgnoreCase)
            ? HttpRefusal.Forbidden($"the content type is {type}; send none, or application/json")
            : null;
    }
}

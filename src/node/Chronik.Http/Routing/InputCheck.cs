using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Chronik.Http;

/// <summary>Refuses what a route would ignore, because its sender expects something else than the route does.</summary>
internal static class InputCheck
{
    public const string DryRun = "dry-run";

    private const int EmptyBodyCharsMax = 16;

    /// <summary>Why the request must not be served; null if it may.</summary>
    public static async Task<HttpRefusal?> FindRefusalAsync(HttpContext context, HttpRoute route)
    {
        RouteInput input = route.Input;
        if (input.AllowsOthers) return null;
        string known = string.Join(", ", input.Names.DefaultIfEmpty("none"));
        foreach ((string name, StringValues value) in context.Request.Query)
        {
            if (!input.Names.Contains(name)) return HttpRefusal.BadRequest($"{name} is not a parameter here; there are: {known}");
            if (input.Flags.Contains(name) && value.ToString() is not ("true" or "false"))
                return HttpRefusal.BadRequest($"{name} is true or false, in lower case: write {name}=true");
        }

        if (route.IsChange && context.Request.Headers.Keys.FirstOrDefault(NamesDryRun) is { } header)
            return HttpRefusal.BadRequest($"{header} has no effect as a header; the parameters are: {known}");
        return input.HasBody || await IsBodyEmptyAsync(context).ConfigureAwait(false)
            ? null
            : HttpRefusal.BadRequest($"this route reads no body; its parameters are: {known}");
    }

    /// <summary>The value of one of the route's <see cref="RouteInput.Flags"/>.</summary>
    public static bool IsFlagSet(this HttpContext context, string name) => context.Request.Query[name].ToString() == "true";

    /// <summary>For places where unknown names must pass, such as the headers that proxies add.</summary>
    public static bool NamesDryRun(string name) =>
        string.Concat(name.Where(char.IsAsciiLetter)).Contains("dryrun", StringComparison.OrdinalIgnoreCase);

    /// <summary>An object without fields counts as empty, because many clients send JSON with every POST.</summary>
    private static async Task<bool> IsBodyEmptyAsync(HttpContext context)
    {
        if (context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false }) return true;
        using StreamReader reader = new(context.Request.Body, leaveOpen: true);
        char[] start = new char[EmptyBodyCharsMax + 1];
        int length = await reader.ReadBlockAsync(start, context.RequestAborted).ConfigureAwait(false);
        return length <= EmptyBodyCharsMax && new string(start, 0, length).Trim() is "" or "{}";
    }
}

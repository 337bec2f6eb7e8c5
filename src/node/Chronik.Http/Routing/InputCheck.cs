using System.Text.Json;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Primitives;

namespace Chronik.Http;

/// <summary>Compares a request with its route's <see cref="RouteInput"/>.</summary>
/// <remarks>
/// Input that the route would ignore is refused if the change could then be larger than its sender expects. Other such input gets the
/// header Warning, because scripts may have sent it for years.
/// </remarks>
internal static class InputCheck
{
    private const int BodyCharsMax = 16 << 10; // Options fill a few lines. The rest of a body that no route needs stays unread.
    private const int WarningsMax = 10; // Proxies refuse an answer with large headers.

    /// <summary>Why the request must not be served; null if it may.</summary>
    public static async Task<HttpRefusal?> FindRefusalAsync(HttpContext context, HttpRoute route)
    {
        RouteInput input = route.Input;
        foreach ((string name, StringValues value) in context.Request.Query)
        {
            if (CheckParameter(context, route, name, value.ToString()) is { } refusal) return refusal;
        }

        if (!route.IsChange || context.IsFlagSet(DryRun.Name)) return null;
        bool isAskedByHeader = context.Request.Headers.Any(header => DryRun.IsNamedBy(header.Key, header.Value))
            || DryRun.IsNamedBy($"{context.Request.Headers["Prefer"]}", null);
        if (isAskedByHeader) return RefuseDryRun(input);
        return input.HasBody ? null : await CheckUnreadBodyAsync(context, input).ConfigureAwait(false);
    }

    /// <summary>The value of one of the route's <see cref="RouteInput.Flags"/>.</summary>
    public static bool IsFlagSet(this HttpContext context, string name) => context.Request.Query[name].ToString() == "true";

    /// <summary>Tells the sender about input without an effect. 299 is the code for a warning that lasts, as in Kubernetes.</summary>
    public static void Warn(HttpContext context, string text)
    {
        string warning = $"299 - \"{text}\"";
        StringValues sent = context.Response.Headers.Warning;
        if (sent.Count < WarningsMax && !sent.Contains(warning)) context.Response.Headers.Append("Warning", warning);
    }

    public static void WarnOfEmptyFlag(HttpContext context, string name) =>
        Warn(context, $"{Uri.EscapeDataString(name)} has no value, so it counts as false");

    private static HttpRefusal? CheckParameter(HttpContext context, HttpRoute route, string name, string value)
    {
        RouteInput input = route.Input;
        StringComparer names = input.IsStrict ? StringComparer.Ordinal : StringComparer.OrdinalIgnoreCase;
        if (input.Flags.Contains(name, names)) return CheckFlag(context, name, value);
        if (input.Parameters.Contains(name, names)) return null;
        string reason = $"is not a parameter here; there are: {string.Join(", ", input.Names.DefaultIfEmpty("none"))}";
        if (input.IsStrict || input.Refuses(name)) return HttpRefusal.BadRequest($"{name} {reason}");
        if (route.IsChange && DryRun.IsAskedBy(name, value)) return RefuseDryRun(input);
        Warn(context, $"{Uri.EscapeDataString(name)} was ignored: it {reason}");
        return null;
    }

    private static HttpRefusal? CheckFlag(HttpContext context, string name, string value)
    {
        if (value is "true" or "false") return null;
        if (value.Length > 0 || DryRun.IsNamedBy(name, value)) return HttpRefusal.BadRequest($"{name} is true or false, in lower case");
        WarnOfEmptyFlag(context, name);
        return null;
    }

    private static async Task<HttpRefusal?> CheckUnreadBodyAsync(HttpContext context, RouteInput input)
    {
        if (context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false }) return null;
        using StreamReader reader = new(context.Request.Body, leaveOpen: true);
        char[] buffer = new char[BodyCharsMax];
        string body = new(buffer, 0, await reader.ReadBlockAsync(buffer, context.RequestAborted).ConfigureAwait(false));
        if (body.Trim() is "" or "{}") return null;
        Warn(context, "this route reads no body");
        try
        {
            using JsonDocument json = JsonDocument.Parse(body);
            if (json.RootElement.ValueKind != JsonValueKind.Object) return null;
            if (DryRun.IsAskedAnywhereIn(json.RootElement)) return RefuseDryRun(input);
            string? refused = json.RootElement.EnumerateObject().Select(one => one.Name).FirstOrDefault(input.Refuses);
            return refused is null ? null : HttpRefusal.BadRequest($"{refused} has no effect here: this route reads no body");
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // A form, or JSON whose quotes a shell has removed. A multipart form has the names of its fields behind "name=".
            bool isAsked = QueryHelpers.ParseQuery(body)
                .Any(one => DryRun.IsAskedBy(one.Key, one.Value) || DryRun.IsNamedBy($"{one.Value}", null));
            return isAsked ? RefuseDryRun(input) : null;
        }
    }

    private static HttpRefusal RefuseDryRun(RouteInput input) => DryRun.Refusal(input.Flags.Contains(DryRun.Name));
}

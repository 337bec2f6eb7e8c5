using System.Text.Json.Nodes;
using Chronik.Schemas;
using Microsoft.AspNetCore.Http.Features;

namespace Chronik.Registry;

/// <summary>The path and the query of a request. A client's base address may end in /contexts/NAME.</summary>
internal sealed class RegistryUrl
{
    private readonly HttpRequest _request;
    private readonly string? _context;

    public RegistryUrl(HttpContext http)
    {
        _request = http.Request;

        // The web server decodes all but %2F, so its path is the same for the subjects a/b and a%2Fb.
        string target = http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?')[0];
        string[] segments = target.Split('/', StringSplitOptions.RemoveEmptyEntries);
        if (!target.StartsWith('/')) segments = [.. segments.Skip(2)]; // A proxy may send the scheme and the host.
        if (segments is ["contexts", string context, _, ..])
        {
            _context = ContextOf(Uri.UnescapeDataString(context));
            segments = segments[2..];
        }

        Path = "/" + string.Join('/', segments);

        // A script with an empty variable must not hit another route.
        if (target.Contains("/subjects//", StringComparison.Ordinal)) Path = "/subjects//";
    }

    /// <summary>Not decoded, and without the context.</summary>
    public string Path { get; }

    /// <summary>The subject in the path; without one, the context or the registry.</summary>
    public string Subject => Qualify(RouteValue("subject") ?? "");

    public int? Version => RouteValue("version") is { } text ? Subjects.ParseVersion(text) : null;

    public bool IncludesDeleted => Flag("deleted") || Flag("deletedOnly");

    /// <summary>The parameter subjectPrefix. A context in the base address replaces the wildcard for all contexts.</summary>
    public string SubjectPrefix
    {
        get
        {
            string? prefix = Query("subjectPrefix");
            if (prefix is null) return _context is null ? SubjectName.AnyContext : Qualify("");
            bool dropsWildcard = _context is not null && prefix.StartsWith(SubjectName.AnyContext, StringComparison.Ordinal);
            return Qualify(dropsWildcard ? prefix[SubjectName.AnyContext.Length..] : prefix);
        }
    }

    /// <summary>Clients write a context as dev, .dev or :.dev:.</summary>
    public static string ContextOf(string text)
    {
        string name = text.Trim(':');
        return name.StartsWith('.') ? name : "." + name;
    }

    public string Qualify(string subject) => SubjectName.Qualify(subject, _context ?? SubjectName.DefaultContext);

    public string? RouteValue(string name) => _request.RouteValues[name] is string value ? Uri.UnescapeDataString(value) : null;

    public string? Query(string name) => Queries(name).FirstOrDefault();

    public IEnumerable<string> Queries(string name) => _request.Query[name].OfType<string>();

    public bool Flag(string name)
    {
        if (Query(name) is not { } text) return false;
        return bool.TryParse(text, out bool flag) ? flag : throw Wrong(name, "true or false");
    }

    /// <summary>Whether a list has a version, by the flags deleted and deletedOnly.</summary>
    public Func<StoredSchema, bool> DeletedFilter()
    {
        bool showsLive = !Flag("deletedOnly");
        bool showsDeleted = IncludesDeleted;
        return schema => schema.IsDeleted ? showsDeleted : showsLive;
    }

    /// <summary>The part of a list that offset and limit select.</summary>
    public JsonArray Page<T>(IEnumerable<T> items, Func<T, JsonNode?> write, int max = int.MaxValue)
    {
        int limit = Number("limit") is int wanted and > 0 ? Math.Min(wanted, max) : max;
        return new JsonArray([.. items.Skip(Number("offset") ?? 0).Take(limit).Select(write)]);
    }

    private static RegistryException Wrong(string name, string expected) =>
        new(RegistryErrors.BadRequest, $"The parameter {name} must be {expected}.");

    private int? Number(string name)
    {
        if (Query(name) is not { Length: > 0 } text) return null;
        return int.TryParse(text, out int number) ? number : throw Wrong(name, "a whole number");
    }
}

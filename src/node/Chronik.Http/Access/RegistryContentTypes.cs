namespace Chronik.Http;

/// <summary>The content types of the schema registry. A browser sends none of them to another site without asking it first.</summary>
internal static class RegistryContentTypes
{
    /// <summary>The first is the default.</summary>
    public static IReadOnlyList<string> ResponseTypes { get; } =
        ["application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json", "application/json"];

    /// <summary>Why a request's content type is not taken; null if it is.</summary>
    public static HttpRefusal? RefusalOf(HttpRequest request)
    {
        string? type = request.ContentType?.Split(';')[0].Trim().ToLowerInvariant();
        if (type is null or "application/octet-stream" || ResponseTypes.Contains(type)) return null;
        return new HttpRefusal(StatusCodes.Status415UnsupportedMediaType, $"the content type is {type}; send {ResponseTypes[0]}");
    }
}

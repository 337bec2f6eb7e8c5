namespace Chronik.Http;

/// <summary>Why a request is not served, and the HTTP status for that.</summary>
internal sealed record HttpRefusal(int Status, string Reason)
{
    public static HttpRefusal Starting { get; } = new(StatusCodes.Status503ServiceUnavailable, "the node is starting");

    public static HttpRefusal BadRequest(string reason) => new(StatusCodes.Status400BadRequest, reason);

    public static HttpRefusal Failed(Exception cause) =>
        new(StatusCodes.Status500InternalServerError, $"the request failed on the node with {cause.GetType().Name}: {cause.Message}");

    public static HttpRefusal Forbidden(string reason) => new(StatusCodes.Status403Forbidden, reason);
}

using System.Text;
using System.Text.Json;
using Chronik.Broker.Schemas;
using Chronik.Schemas;

namespace Chronik.Registry;

/// <summary>Bounds the memory that the bodies of requests take from the broker. Requests beyond a limit wait for their turn.</summary>
internal sealed class RequestLimits
{
    /// <summary>Leaves room for the escapes in the largest schema.</summary>
    public const int BodyBytes = 4 * SchemaLimits.SchemaBytes;

    private const int SmallBodyBytes = 32 << 10;

    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly FairTurns _largeBodies = new(4, forOneUser: 2);

    public static bool IsLarge(HttpContext context) =>
        context.Request is { Method: "POST" or "PUT", ContentLength: null or > SmallBodyBytes };

    public static RegistryException Busy() =>
        new(RegistryErrors.Timeout, $"The registry was busy for {Timeout.TotalSeconds} s. Try again.");

    public static async Task<JsonElement> ReadBodyAsync(HttpContext context, RegistryQuota quota)
    {
        if (context.Request.ContentLength > BodyBytes) throw TooLarge();
        using CancellationTokenSource limit = new(Timeout);
        using MemoryStream body = new();
        byte[] chunk = new byte[4096];
        try
        {
            while (await context.Request.Body.ReadAsync(chunk, limit.Token).ConfigureAwait(false) is int count and > 0)
            {
                quota.CountReceivedBytes(count);
                if (body.Length + count > BodyBytes) throw TooLarge();
                body.Write(chunk, 0, count);
            }
        }
        catch (Exception error) when (error is OperationCanceledException or IOException)
        {
            throw new RegistryException(RegistryErrors.BadRequest, $"The body is cut off, or took more than {Timeout.TotalSeconds} s.");
        }

        ReadOnlySpan<byte> bytes = body.GetBuffer().AsSpan(0, (int)body.Length);
        if (bytes.IsEmpty) throw new RegistryException(StatusCodes.Status422UnprocessableEntity, "The request needs a JSON body.");

        // The body stays bytes: as text, it would need several times the memory that this class limits.
        return JsonFields.ParseObject(bytes.StartsWith(Encoding.UTF8.Preamble) ? bytes[Encoding.UTF8.Preamble.Length..] : bytes);
    }

    /// <summary>
    /// Waits until a large body may be read. Dispose the result to admit the next request. A small body gets null at once, so that slow
    /// senders of large bodies do not hold up producers.
    /// </summary>
    public async Task<IDisposable?> TurnForBodyAsync(HttpContext context, string user)
    {
        if (!IsLarge(context)) return null;
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        limit.CancelAfter(Timeout);
        try
        {
            await _largeBodies.EnterAsync(user, limit.Token).ConfigureAwait(false);
            return new Turn(_largeBodies, user);
        }
        catch (OperationCanceledException) when (!context.RequestAborted.IsCancellationRequested)
        {
            throw Busy();
        }
    }

    private static RegistryException TooLarge() =>
        new(RegistryErrors.SchemaTooLarge, $"The request is too large: the limit is {BodyBytes} bytes.");

    private sealed class Turn(FairTurns turns, string user) : IDisposable
    {
        public void Dispose() => turns.Leave(user);
    }
}

using Chronik.Gateway;
using Chronik.Protocol;

namespace Chronik.Testing;

/// <summary>The answers that a test wants to be dropped. Thread-safe.</summary>
internal sealed class AnswerFaults
{
    private readonly List<ApiKey> _next = [];

    /// <exception cref="ArgumentException">Kafka has no such API.</exception>
    public void DropNext(string api)
    {
        if (!Enum.TryParse(api, out ApiKey key) || !Enum.IsDefined(key))
            throw new ArgumentException($"Kafka has no API {api}: take a name that {nameof(BrokerRequest)} has, as Produce.", nameof(api));
        lock (_next) _next.Add(key);
    }

    /// <summary>True if this answer must be dropped. Each call of <see cref="DropNext"/> drops one answer.</summary>
    public bool ShouldDrop(AnsweredRequest request)
    {
        lock (_next) return request.Response is not null && _next.Remove(request.Api);
    }
}

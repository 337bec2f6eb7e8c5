using Chronik.Protocol;

namespace Chronik.Client;

/// <summary>Sends a member's requests to its group's coordinator, and finds it again after a failure.</summary>
internal sealed class CoordinatorConnection(KafkaCluster cluster, string group)
{
    private string? _address;

    /// <summary>Makes one attempt. A second call during a long one gets another connection.</summary>
    /// <inheritdoc cref="ClientConnection.AskAsync"/>
    public async Task<TResponse> AskAsync<TResponse>(IRequestMessage<TResponse> request, RequestVersions version, TimeSpan? patience = null)
        where TResponse : IResponseMessage
    {
        ClientConnection? connection = null;
        try
        {
            string address = _address ??= await cluster.FindCoordinatorAsync(group);
            connection = await cluster.Pool.BorrowAsync(address);
            TResponse answer = await connection.AskAsync(request, version, patience);
            cluster.Pool.Return(connection);
            return answer;
        }
        catch
        {
            if (connection is not null) cluster.Pool.Close(connection);
            Forget();
            throw;
        }
    }

    /// <exception cref="ClientException">There is an error.</exception>
    public void ThrowIfError(short error, string? message = null)
    {
        if (error != 0) Forget();
        Refusal.ThrowIfError(group, error, message);
    }

    private void Forget()
    {
        _address = null;
        cluster.ChangeBroker();
    }
}

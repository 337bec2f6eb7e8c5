using Chronik.Protocol;

namespace Chronik.Clients;

/// <summary>A connection to a broker. Handles one request at a time.</summary>
internal interface IKafkaConnection
{
    Task<TResponse> AskAsync<TResponse>(IRequestMessage<TResponse> request, short version)
        where TResponse : IResponseMessage;
}

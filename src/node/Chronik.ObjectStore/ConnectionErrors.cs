using Chronik.Security;
using Chronik.Storage;

namespace Chronik.ObjectStore;

/// <summary>Says why a store gave no answer, in the same words for every SDK.</summary>
internal static class ConnectionErrors
{
    public static ObjectStoreException TimeoutError(string store, TimeSpan timeout, Exception failure) =>
        new($"{store} did not answer within {timeout.TotalSeconds:0.#} s", failure) { IsTransient = true };

    public static ObjectStoreException ToStoreException(string store, Exception failure) => failure switch
    {
        HttpRequestException when failure.GetBaseException() is RefusedCertificateException refused =>
            new($"{store} cannot be used with TLS. {refused.Message}", failure),
        HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } => new(
            $"{store}: {OutboundTls.ReasonOf(failure)}. If the server has no TLS on this port, begin its address with http://.", failure),
        _ => new($"{store} cannot be reached: {failure.Message}", failure) { IsTransient = true },
    };
}

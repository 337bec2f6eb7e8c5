using Chronik.Security;
using Chronik.Storage;

namespace Chronik.ObjectStore;

/// <summary>Says why a store gave no answer, in the same words for every SDK.</summary>
internal static class ConnectionErrors
{
    /// <summary>True if a retry may help. With 501 and 505, the server says that it lacks a feature.</summary>
    /// <param name="status">The status of HTTP; 0 if there was no answer.</param>
    public static bool IsTransient(int status) => status is 0 or 408 or 429 or (>= 500 and not (501 or 505));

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

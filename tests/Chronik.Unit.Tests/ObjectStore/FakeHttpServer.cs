using System.Net;
using System.Text;

namespace Chronik.ObjectStore.Tests;

/// <summary>A server with prepared answers.</summary>
internal sealed class FakeHttpServer : IDisposable
{
    private readonly HttpListener _listener = new();

    public FakeHttpServer(Func<HttpListenerContext, (int Status, string Body)> answer)
    {
        Address = new Uri($"http://localhost:{FreePort.Next()}/"); // Windows lets every user listen under this name.
        _listener.Prefixes.Add(Address.ToString());
        _listener.Start();
        _ = RunAsync(answer);
    }

    public Uri Address { get; }

    public void Dispose() => _listener.Close();

    private async Task RunAsync(Func<HttpListenerContext, (int Status, string Body)> answer)
    {
        while (_listener.IsListening)
        {
            HttpListenerContext context;
            try
            {
                context = await _listener.GetContextAsync();
            }
            catch (Exception e) when (e is HttpListenerException or ObjectDisposedException)
            {
                return;
            }

            await context.Request.InputStream.CopyToAsync(Stream.Null);
            (int status, string body) = answer(context);
            context.Response.StatusCode = status;
            if (context.Request.HttpMethod != "HEAD") await context.Response.OutputStream.WriteAsync(Encoding.UTF8.GetBytes(body));
            context.Response.Close();
        }
    }
}

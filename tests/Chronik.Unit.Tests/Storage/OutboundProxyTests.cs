using System.Net;

namespace Chronik.Storage.Tests;

public sealed class OutboundProxyTests
{
    [Theory]
    [InlineData("127.0.0.1", true)]
    [InlineData("127.0.0.2", true)]
    [InlineData("LocalHost", true)]
    [InlineData("[::1]", true)]
    [InlineData("store.example", false)]
    public void Only_loopback_passes_no_proxy(string host, bool isDirect)
    {
        OutboundProxy proxy = new(() => new EveryRequest());
        Uri address = new($"http://{host}:9644/");
        Assert.Equal((isDirect, isDirect), (proxy.IsBypassed(address), proxy.GetProxy(address) is null));
    }

    private sealed class EveryRequest : IWebProxy
    {
        public ICredentials? Credentials { get; set; }

        public Uri GetProxy(Uri destination) => new("http://proxy.example");

        public bool IsBypassed(Uri host) => false;
    }
}

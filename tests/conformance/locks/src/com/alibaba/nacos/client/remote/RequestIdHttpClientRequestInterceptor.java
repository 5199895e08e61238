package com.alibaba.nacos.client.remote;

import com.alibaba.nacos.common.http.client.HttpClientRequestInterceptor;
import com.alibaba.nacos.common.http.client.response.HttpClientResponse;
import com.alibaba.nacos.common.model.RequestHttpEntity;
import java.net.URI;

/**
 * Replaces a class that nacos-client 3.3.0 needs and nacos-client-basic 3.2.1 lacks. The original adds the header
 * Nacos-Request-Id to HTTP requests. Delete this file when pom.xml uses the modules of 3.3.0.
 */
public final class RequestIdHttpClientRequestInterceptor implements HttpClientRequestInterceptor {

    @Override
    public boolean isIntercept(URI uri, String method, RequestHttpEntity entity) {
        return false;
    }

    @Override
    public HttpClientResponse intercept() {
        throw new IllegalStateException("no request is intercepted");
    }
}
